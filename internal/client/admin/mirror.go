package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

// askMirror sends a query about mirrors to one broker, and waits for the end of its operation.
func (k Client) askMirror(ctx context.Context, id int32, q adminapi.MirrorQuery) (*adminapi.MirrorReport, error) {
	r, err := pollMirror(k.transport(ctx, id), q)
	return r, callError(err)
}

func pollMirror(send adminapi.Transport, q adminapi.MirrorQuery) (*adminapi.MirrorReport, error) {
	q.Token = rand.Text()
	return awaitMirrorJob(func() (*adminapi.MirrorReport, error) { return adminapi.InvokeMirror(send, &q) })
}

func awaitMirrorJob(poll func() (*adminapi.MirrorReport, error)) (*adminapi.MirrorReport, error) {
	for {
		if r, err := poll(); err != nil || !r.Running {
			return r, err
		}
	}
}

// MirrorJob runs an operation on the controller. job is the Job within the request, which gets a new token.
func MirrorJob[Q any](ctx context.Context, k Client, call adminapi.Call[Q, adminapi.MirrorReport], q *Q, job *adminapi.Job) (*adminapi.MirrorReport, error) {
	r, err := invokeMirrorJob(ctx, k, call, q, job)
	return r, callError(err)
}

// invokeMirrorJob is MirrorJob with the broker's own errors.
func invokeMirrorJob[Q any](ctx context.Context, k Client, call adminapi.Call[Q, adminapi.MirrorReport], q *Q, job *adminapi.Job) (*adminapi.MirrorReport, error) {
	id, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	job.Token = rand.Text()
	return awaitMirrorJob(func() (*adminapi.MirrorReport, error) { return call.Invoke(k.transport(ctx, id), q) })
}

// SettleCopiedBack records a group's return. There is nothing to record for a group that
// the mirror leaves out.
func (k Client) SettleCopiedBack(ctx context.Context, q *adminapi.MirrorSettleRequest) error {
	_, err := invokeMirrorJob(ctx, k, adminapi.CallMirrorSettle, q, &q.Job)
	var code error
	if refusal, ok := errors.AsType[*adminapi.Error](err); ok {
		code = kerr.ErrorForCode(int16(refusal.Code))
	}
	if adminapi.IsUnknown(err) || errors.Is(code, kerr.UnsupportedVersion) || errors.Is(code, kerr.ResourceNotFound) {
		return nil
	}
	return callError(err)
}

// SourceHistory asks a broker of a mirror's source who owns some topics. The result is empty from Kafka, and without
// DESCRIBE on the cluster.
func (k Client) SourceHistory(
	ctx context.Context, id int32, q *adminapi.MirrorHistoryRequest,
) (*adminapi.MirrorHistory, error) {
	history, err := adminapi.CallMirrorHistory.Invoke(k.transport(ctx, id), q)
	if adminapi.IsUnknown(err) || errors.Is(callError(err), kerr.ClusterAuthorizationFailed) {
		return &adminapi.MirrorHistory{}, nil
	}
	return history, callError(err)
}

// Mirror asks for the status of mirrors, or changes one.
func (k Client) Mirror(ctx context.Context, q adminapi.MirrorQuery) (*adminapi.MirrorReport, error) {
	id, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	return k.askMirror(ctx, id, q)
}

// FailOver makes the topics of a mirror writable. A planned failover is repeated until it has nothing to wait for.
func (k Client) FailOver(ctx context.Context, q adminapi.MirrorFailoverRequest, notify Notify) (*adminapi.MirrorFailover, error) {
	for last := ""; ; {
		id, err := k.ControllerID(ctx)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			if last != "" && errors.Is(ctx.Err(), context.DeadlineExceeded) {
				err = &Error{Kind: Timeout, Message: "the failover has not taken place: " + last}
			}
			return nil, err
		}
		f, err := attemptFailover(ctx, k.transport, id, q)
		if err != nil || len(f.Waiting) == 0 || q.DryRun {
			return f, err
		}
		waiting := f.Waiting
		if len(waiting) > 5 {
			waiting = append(waiting[:5], "and more")
		}
		if now := strings.Join(waiting, "; "); now != last {
			last = now
			notify("waiting: %s", now)
		}
		_ = ctxtime.Sleep(ctx, 500*time.Millisecond) // the next attempt notices that the context has ended
	}
}

// failoverGrace returns how long the result of an attempt is awaited after its context has ended.
func failoverGrace(ended error) time.Duration {
	if errors.Is(ended, context.Canceled) {
		return time.Second // an interrupted command exits soon after
	}
	return 15 * time.Second
}

// attemptFailover outlasts its context, because the broker finishes an attempt that it has begun. An operator who is told of a
// timeout restarts the clients at the source, and would lose their records if the copying stopped a moment later.
func attemptFailover(ctx context.Context, transport func(context.Context, int32) adminapi.Transport, id int32,
	q adminapi.MirrorFailoverRequest) (*adminapi.MirrorFailover, error) {
	extended, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(failoverGrace(ctx.Err()), cancel) })()
	q.Token = rand.Text()
	r, err := awaitMirrorJob(func() (*adminapi.MirrorReport, error) {
		return adminapi.CallMirrorFailover.Invoke(transport(extended, id), &q)
	})
	if err == nil {
		return r.Failover, nil
	}
	if _, reported := errors.AsType[*adminapi.Error](err); reported {
		return nil, callError(err)
	}
	unknown := &Error{
		Kind:    Timeout,
		Message: fmt.Sprintf("the failover may still take place: broker %d has not reported the result of its attempt", id),
		Hint:    "check `millrace mirror status` before you start any client",
	}
	if ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		unknown.Kind = Unreachable
		unknown.Message += fmt.Sprintf(" (%v)", human.RootCause(err))
	}
	return nil, unknown
}

// VerifyMirror has the leader of each partition compare it with its source. A partition whose leadership moves meanwhile may
// be skipped by both brokers, so its topic is tried again.
func (k Client) VerifyMirror(ctx context.Context, q adminapi.MirrorQuery) ([]adminapi.MirrorVerified, error) {
	all, err := k.verifyOnce(ctx, q, []adminapi.MirrorVerified{})
	for range 2 {
		var skipped []string
		for _, v := range all {
			if v.End < 0 {
				skipped = append(skipped, v.Topic)
			}
		}
		q.Topics = strings.Join(slices.Compact(skipped), ",")
		if q.Topics == "" {
			break
		}
		if again, failed := k.verifyOnce(ctx, q, slices.Clone(all)); failed == nil { // otherwise they stay reported as skipped
			all = again
		}
	}
	return all, err
}

// verifyOnce merges the results of all brokers into earlier ones.
func (k Client) verifyOnce(ctx context.Context, q adminapi.MirrorQuery, all []adminapi.MirrorVerified) ([]adminapi.MirrorVerified, error) {
	q.Operation = adminapi.MirrorVerify
	reports, err := onAllBrokers(ctx, k, func(id int32) (*adminapi.MirrorReport, error) { return k.askMirror(ctx, id, q) })
	if err != nil {
		return nil, err
	}
	for _, r := range reports {
		all = append(all, r.Verified...)
	}
	slices.SortFunc(all, func(a, b adminapi.MirrorVerified) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(b.End, a.End)) // the leader's first
	})
	return slices.CompactFunc(all, func(a, b adminapi.MirrorVerified) bool { return a.Topic == b.Topic && a.Partition == b.Partition }), nil
}

// LostRange is a range of offsets that a mirror has truncated from a partition.
type LostRange struct {
	Mirror    string `json:"mirror"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
	// KeptIn is the topic that has the records, in the same partition and at the same offsets.
	KeptIn string `json:"keptIn"`
	// Replaced means that the records are an outdated copy of the source, which is never put back.
	Replaced bool `json:"replaced,omitempty"`
	// TopicDeleted means that the topic which the records came from is gone.
	TopicDeleted bool `json:"topicDeleted,omitempty"`
}

// Lost lists what a mirror has truncated, or all mirrors, also deleted ones.
func (k Client) Lost(ctx context.Context, mirror string) ([]LostRange, error) {
	r, err := k.Mirror(ctx, adminapi.MirrorQuery{Link: adminapi.MirrorLink{Name: mirror}})
	if err != nil && (r == nil || len(r.Lost) == 0) {
		return nil, err
	}
	all := []LostRange{}
	for _, t := range r.Lost {
		starts, err := k.Admin.ListStartOffsets(ctx, t.KeptIn)
		ends, failed := k.Admin.ListEndOffsets(ctx, t.KeptIn)
		if err := cmp.Or(err, failed, starts.Error(), ends.Error()); err != nil {
			return nil, TopicError{Topic: t.KeptIn, Err: err}
		}
		for _, index := range sortedPartitions(ends[t.KeptIn]) {
			if start, end := starts[t.KeptIn][index].Offset, ends[t.KeptIn][index].Offset; start < end {
				all = append(all, LostRange{t.Mirror, t.Topic, index, start, end, t.KeptIn, t.Replaced, t.TopicDeleted})
			}
		}
	}
	return all, nil
}

// MirrorProgress formats the copied share of a topic, and the time left for its first copy.
func MirrorProgress(t *adminapi.MirrorTopic) (copied, left string) {
	copied, left = "-", "-"
	if t.Lag >= 0 && t.State != adminapi.MirrorFailedOver {
		copied = fmt.Sprintf("%d%%", int(100*t.Progress))
	}
	if t.State == adminapi.MirrorCopying && t.SecondsLeft > 0 {
		left = human.Seconds(t.SecondsLeft)
	}
	return copied, left
}

// ReadOnlyHint explains a POLICY_VIOLATION in a response whose message the client drops.
const ReadOnlyHint = "a read-only mirror takes writes only after `millrace mirror failover`; see `millrace mirror status`. " +
	"A topic that has failed over to another cluster is fenced until `millrace mirror unfence`"
