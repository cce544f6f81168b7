package integration_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// stall stops a replay when it has the response to its first Fetch: the letters are read, and none is replayed yet.
type stall struct {
	// whole also stops the heartbeats, as the pause or the death of a process does.
	whole            bool
	stalled          atomic.Bool
	reached, resumed chan struct{}
	done             chan error
	result           *admin.Replay
}

func (s *stall) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() && !s.stalled.Swap(true) {
		close(s.reached)
		<-s.resumed
	} else if s.whole && s.stalled.Load() {
		<-s.resumed
	}
}

func (x *letterTest) stallReplay(o admin.ReplayRequest, whole bool) *stall {
	x.t.Helper()
	s := &stall{whole: whole, reached: make(chan struct{}), resumed: make(chan struct{}), done: make(chan error, 1)}
	client := admin.NewClient(x.Kafka(kgo.WithHooks(s), kgo.RequestTimeoutOverhead(5*time.Minute)), time.Minute)
	o.Topic, o.Group = "dlq.workers", "workers"
	go func() {
		var err error
		s.result, err = client.ReplayLetters(x.t.Context(), o)
		s.done <- err
	}()
	select {
	case <-s.reached:
	case err := <-s.done:
		x.t.Fatalf("got the end of the replay with %v, want it to read letters", err)
	}
	return s
}

func (s *stall) resume() error {
	close(s.resumed)
	return <-s.done
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

// The brokers' initial rebalance delay would outlast the test, and their minimum session is above the replay's own.
func TestReplaysExcludeEachOther(t *testing.T) {
	x := startLetters(t, webtest.Options{Brokers: 3, Properties: map[string]string{
		"group.initial.rebalance.delay.ms": "3600000", "group.min.session.timeout.ms": "60000"}}, 450)
	x.write("workers", "jobs", 0, 450, 0)
	first := x.stallReplay(admin.ReplayRequest{}, false)

	const running = "another replay of share group workers is running"
	waits := make(chan struct{})
	waiting := func(string, ...any) { close(waits) }
	_, err := x.operator.ReplayLetters(t.Context(),
		admin.ReplayRequest{Topic: "dlq.workers", FromBeginning: true, Waiting: waiting})
	wantError(t, err, running)
	for broker := range 3 {
		post(x.Admin().On(broker), replayPath, "topic=dlq.workers&apply=on").Want(422, "group workers is running")
	}
	if r := x.replay(admin.ReplayRequest{DryRun: true}); r.Total().Replayed != 450 {
		t.Errorf("a dry run beside a replay: got %+v, want 450 records", r)
	}
	go func() {
		<-waits
		close(first.resumed)
	}()
	second := x.replay(admin.ReplayRequest{Waiting: waiting})
	if err := <-first.done; err != nil || first.result.Total().Replayed != 450 || len(second.Queues) > 0 {
		t.Errorf("got %+v, %v and then %+v, want 450 records and then none", first.result, err, second)
	}
	x.wantJobs("jobs", "0-449")
}

func TestAPausedReplayYieldsToItsSuccessor(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a session timeout")
	}
	for name, removed := range map[string]int64{"in place": 0, "copies": 5} {
		t.Run(name, func(t *testing.T) {
			x := startLetters(t, webtest.Options{}, 5)
			x.write("workers", "jobs", 0, 5, 0)
			x.removeJobs(removed)
			o := admin.ReplayRequest{Topic: "dlq.workers", CopyRemoved: true}
			paused := x.stallReplay(o, true)
			webtest.Eventually(t, "the successor's replay", func() bool {
				_, err := x.operator.ReplayLetters(t.Context(), o)
				return err == nil
			})
			if removed == 0 {
				x.wantJobs("jobs", "0-4")
			}
			wantError(t, paused.resume(), "was paused or disconnected for too long")
			x.wantJobs("jobs", "")
			x.wantCopies(removed)
		})
	}
}

// The replay is interrupted when the leader of the first of two queues has replayed its records.
func TestAnInterruptedReplayRepeatsNothing(t *testing.T) {
	x := startLetters(t, webtest.Options{}, 3)
	x.addTopic("more")
	for offset := range x.jobs {
		x.write("workers", "jobs", offset, offset+1, 0)
		x.write("workers", "more", offset, offset+1, 0)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	hook := &afterResponse{key: kmsg.DescribeLogDirs, do: interrupt}
	r, err := admin.NewClient(x.Kafka(kgo.WithHooks(hook)), time.Minute).ReplayLetters(ctx,
		admin.ReplayRequest{Topic: "dlq.workers"})
	if !errors.Is(err, context.Canceled) || r.Total().Replayed != 3 {
		t.Fatalf("got %+v, %v, want 3 replayed records and the interruption", r, err)
	}
	x.wantJobs("jobs", "0-2")
	x.wantAwaiting("3")
	x.replay(admin.ReplayRequest{})
	x.wantJobs("jobs", "")
	x.wantJobs("more", "0-2")
}
