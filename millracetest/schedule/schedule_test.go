package schedule_test

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"millrace"
	"millrace/millracetest"
	"millrace/millracetest/schedule"
)

func quiet(o *millrace.Options) { o.Log = slog.New(slog.DiscardHandler) }

func rejected(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// writesOnce runs a program that writes numbers during the faults, and reports whether the topic has each exactly once, in order.
func writesOnce(t millracetest.TB, faults schedule.Schedule, ignoresErrors bool, options ...kgo.Opt) bool {
	cluster := millracetest.NewCluster(t, 3, quiet)
	cluster.Topic("numbers", 1)
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(cluster.Addrs()...), kgo.Dialer(cluster.Dial), kgo.DefaultProduceTopic("numbers"))...)
	if err != nil {
		t.Fatalf("%v", err)
	}
	defer client.Close()
	stop, written := make(chan struct{}), make(chan []string, 1)
	go func() {
		var values []string
		for last := false; !last; {
			value := strconv.Itoa(len(values))
			select {
			case <-stop:
				value, last = "end", true
			case <-time.After(200 * time.Millisecond):
			}
			err := client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()
			if rejected(err) && !ignoresErrors { // a rule hits one request
				err = client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()
			}
			if err != nil && !rejected(err) {
				t.Errorf("produce: %v", err)
			}
			values = append(values, value)
		}
		written <- values
	}()
	faults.Run(cluster)
	close(stop)
	want := <-written
	client.AddConsumeTopics("numbers")
	var got []string
	for !slices.Contains(got, "end") {
		client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	return slices.Equal(got, want)
}

func TestIdempotentProducerSurvivesEveryKind(t *testing.T) {
	faults := schedule.FaultGenerator(schedule.Options{
		Brokers: 3, Topics: map[string]int32{"numbers": 1}, Groups: []string{"g"}, TransactionalIDs: []string{"x"}, MaxDuration: 15 * time.Second,
	})
	var all schedule.Schedule
	for seed := 0; len(all) < 12; seed++ {
		if f := faults.Example(seed); !slices.ContainsFunc(all, func(other schedule.Fault) bool { return other.Kind == f.Kind }) {
			all = append(all, f)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		if !writesOnce(t, all, false) {
			t.Errorf("records were lost or duplicated by:\n%v", all)
		}
	})
}

func TestDefaultRulesExposeAnIgnoredWriteError(t *testing.T) {
	faults := schedule.FaultGenerator(schedule.Options{Brokers: 3, Kinds: []schedule.Kind{schedule.Inject}})
	byError := map[string]schedule.Fault{}
	for seed := range 100 {
		if f := faults.Example(seed); f.Rule.API == "Produce" && f.Rule.Error != "" && f.For >= time.Second {
			byError[f.Rule.Error] = f
		}
	}
	if len(byError) == 0 {
		t.Fatal("got no failed write in 100 faults, want some")
	}
	for _, f := range byError {
		for _, ignores := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				if complete := writesOnce(t, schedule.Schedule{f}, ignores); complete == ignores {
					t.Errorf("%v, ignoring errors %t: got complete output %t, want %t", f, ignores, complete, !ignores)
				}
			})
		}
	}
}

// failing lets rapid.Check fail without failing the test.
type failing struct {
	*testing.T
	failed bool
}

func (f *failing) Errorf(string, ...any) { f.failed = true }
func (f *failing) Logf(string, ...any)   {}
func (f *failing) Log(...any)            {}
func (f *failing) Failed() bool          { return f.failed }
func (f *failing) FailNow()              { runtime.Goexit() }

func TestBuggyProducerShrinks(t *testing.T) {
	for name, value := range map[string]string{"rapid.seed": "3", "rapid.checks": "100", "rapid.nofailfile": "true", "rapid.shrinktime": "5m"} {
		defer flag.Set(name, flag.Lookup(name).Value.String())
		flag.Set(name, value)
	}
	generator := schedule.Generator(schedule.Options{
		Brokers: 3, Kinds: []schedule.Kind{schedule.Disconnect, schedule.Inject, schedule.Kill}, MaxDuration: time.Second,
	})
	var failed []schedule.Schedule
	results := map[string]bool{} // rapid runs many schedules several times
	done := make(chan struct{})
	go func() {
		defer close(done)
		rapid.Check(&failing{T: t}, func(rt *rapid.T) {
			faults := generator.Draw(rt, "faults")
			if len(failed) == 0 && len(faults) < 4 {
				return // the first failure must leave something to shrink
			}
			if _, known := results[faults.String()]; !known {
				synctest.Test(t, func(t *testing.T) {
					results[faults.String()] = writesOnce(t, faults, false, kgo.DisableIdempotentWrite())
				})
			}
			if !results[faults.String()] {
				failed = append(failed, faults)
				rt.Fatal("records were lost or duplicated")
			}
		})
	}()
	<-done
	if len(failed) == 0 {
		t.Fatal("no schedule made a producer without idempotence write duplicates")
	}
	first, last := failed[0], failed[len(failed)-1]
	t.Logf("in %d runs\n%v\nshrank to\n%v", len(results), first, last)
	if len(last) > 2 {
		t.Errorf("got %d faults after shrinking, want one or two", len(last))
	}
}

func TestInvalidOptions(t *testing.T) {
	for _, o := range []schedule.Options{
		{}, {Brokers: 3, MaxFaults: -1}, {Brokers: 3, Kinds: []schedule.Kind{schedule.MoveLeader}}, {Brokers: 1, Kinds: []schedule.Kind{schedule.Partition}},
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("Generator(%+v) returned, want a panic", o)
				}
			}()
			schedule.Generator(o)
		}()
	}
}

func ExampleSchedule_String() {
	fmt.Println(schedule.Schedule{
		{Kind: schedule.PowerOff, After: time.Second, For: 5 * time.Second, Brokers: []int32{1, 3}},
		{Kind: schedule.MoveLeader, After: time.Second, Name: "orders", Partition: 2},
		{Kind: schedule.Inject, For: time.Minute, Rule: millracetest.Rule{API: "Produce", Action: millracetest.DropResponse}},
	})
	// Output:
	// after 1s, power off brokers 1, 3 for 5s
	// after 1s, move the leader of orders-2
	// after 0s, inject {API: Produce, Action: drop-response} for 1m0s
}
