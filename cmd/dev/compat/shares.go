//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const shareArea = "share groups"

// shareCheck is a check of share consumers. All clients run the same ones, through a shareClient.
type shareCheck struct {
	name, detail string
	run          func(*shareQueue, context.Context) error
	// version2 checks need version 2 of ShareFetch; extension checks need what Kafka lacks.
	version2, extension bool
}

var shareChecks = []shareCheck{
	{name: "implicit acknowledgement", detail: "300 records of 3 partitions, each once, accepted by the next poll", run: (*shareQueue).implicit},
	{name: "explicit acknowledgement", detail: "accepted and rejected records come once, released ones again with delivery count 2", run: (*shareQueue).explicit},
	{name: "delivery limit", detail: "with a limit of 3, records that are always released come three times", run: (*shareQueue).deliveryLimit},
	{name: "member leaves", detail: "its records go to the next member without a wait for their locks", run: (*shareQueue).memberLeaves},
	{name: "lock expiry", detail: "a record that is not acknowledged goes to another member, not before its lock ends", run: (*shareQueue).lockExpiry},
	{name: "lock renewal", detail: "a record stays locked beyond the lock duration, and is accepted", run: (*shareQueue).lockRenewal, version2: true},
	{name: "record limit", detail: "a member gets 5 records of a batch of 20, and a second one others of that batch", run: (*shareQueue).recordLimit, version2: true},
	{name: "several members", detail: "three members share one partition; each record once", run: (*shareQueue).severalMembers},
	{name: "read committed", detail: "96 committed records; none that was aborted, is open, or lies behind that", run: (*shareQueue).readCommitted},
	{name: "reset to latest", detail: "only records that are produced after the first fetch", run: (*shareQueue).resetLatest},
	{name: "reset by duration", detail: "only the records of the last hour", run: (*shareQueue).resetByDuration},
	{name: "dead letters", detail: "of a rejected and an exhausted record, with key, value, Kafka's headers and the record's own", run: (*shareQueue).deadLetters},
	{name: "back-off", detail: "a released record comes again after at least 300 ms, then 600 ms", run: (*shareQueue).backoff, extension: true},
}

// shareSupport says how a client is checked with share groups.
type shareSupport struct {
	install func(context.Context) (startShareClient, error)
	// version2 is set if it has renewals and record_limit.
	version2 bool
}

// withShares adds the checks of share consumers to those of a harness. They mostly wait, so they all run beside it.
func withShares(install func(context.Context) (runner, error), s shareSupport) func(context.Context) (runner, error) {
	return func(ctx context.Context) (runner, error) {
		harness, err := install(ctx)
		if err != nil {
			return nil, err
		}
		start, err := s.install(ctx)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context, p *place, r *report) {
			shares := &report{client: r.client}
			var wg sync.WaitGroup
			if slices.Contains(p.areas, shareArea) || p.killsEnded != nil {
				wg.Go(func() { s.check(ctx, start, p, shares) })
			}
			harness(ctx, p, r)
			wg.Wait()
			r.results = append(r.results, shares.results...)
		}, nil
	}
}

func (s shareSupport) check(ctx context.Context, start startShareClient, p *place, r *report) {
	ctx, cancel := context.WithTimeout(ctx, harnessTime)
	defer cancel()
	admin, err := shareAdmin(p)
	if err != nil {
		r.add(p, shareArea, "start", failed, err.Error())
		return
	}
	defer admin.Close()
	client, err := start(ctx, p, r.client)
	if err != nil {
		r.add(p, shareArea, "start", failed, err.Error())
		return
	}
	defer client.stop()
	area, checks := shareArea, shareChecks
	if p.killsEnded != nil {
		area, checks = "kills", []shareCheck{shareKills}
	}
	reports := make([]report, len(checks)) // one each, so that the order of the results is that of the checks
	var wg sync.WaitGroup
	for i, c := range checks {
		if (c.version2 && !s.version2) || (c.extension && p.binary == "kafka") {
			continue
		}
		q := newShareQueue(p, client, admin, p.prefix(r.client)+"-queue-"+strings.ReplaceAll(c.name, " ", "-"))
		reports[i].client = r.client
		wg.Go(func() {
			reports[i].check(ctx, p, area, c.name, func(checkCtx context.Context) (string, error) {
				return c.detail, errors.Join(c.run(q, checkCtx), q.end(ctx))
			})
		})
	}
	wg.Wait()
	for i := range reports {
		r.results = append(r.results, reports[i].results...)
	}
}

func (q *shareQueue) implicit(ctx context.Context) error {
	return steps(
		func() error { return q.create(ctx, 3, 300) },
		func() error {
			_, err := q.join(ctx, memberOptions{implicit: true})
			return err
		},
		func() error { return q.drain(ctx, nil) },
		func() error { return q.delivered(300, each(1)) })
}

func (q *shareQueue) explicit(ctx context.Context) error {
	decide := func(d delivery) ackType {
		if d.count > 1 {
			return accept
		}
		return []ackType{accept, release, reject}[d.offset%3]
	}
	return steps(
		func() error { return q.create(ctx, 1, 30) },
		func() error { return q.work(ctx, decide) },
		func() error { return q.delivered(30, func(i int) []int { return [][]int{{1}, {1, 2}, {1}}[i%3] }) })
}

func (q *shareQueue) deliveryLimit(ctx context.Context) error {
	return steps(
		func() error { return q.create(ctx, 1, 4, "share.delivery.count.limit=3") },
		func() error { return q.work(ctx, always(release)) },
		func() error { return q.delivered(4, each(1, 2, 3)) })
}

func (q *shareQueue) memberLeaves(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 55*time.Second) // before the lock ends
	defer cancel()
	return steps(
		func() error { return q.create(ctx, 1, 1) },
		func() error {
			_, _, err := q.hold(ctx, memberOptions{})
			return err
		},
		func() error { return q.end(ctx) },
		func() error { return q.work(ctx, always(accept)) },
		func() error { return q.delivered(1, each(1, 2)) })
}

// lockExpiry does not acknowledge, because on a busy machine any lock of a second may end first.
func (q *shareQueue) lockExpiry(ctx context.Context) error {
	if err := q.create(ctx, 1, 1, "share.record.lock.duration.ms=1000", "share.delivery.count.limit=10"); err != nil {
		return err
	}
	began := time.Now()
	_, first, err := q.hold(ctx, memberOptions{})
	if err != nil {
		return err
	}
	_, second, err := q.hold(ctx, memberOptions{})
	if err != nil {
		return err
	}
	if took := time.Since(began); took < time.Second || second[0].count <= first[0].count {
		return fmt.Errorf("delivery %d was followed by delivery %d within %v, with a lock of 1s", first[0].count, second[0].count, took)
	}
	return nil
}

// lockRenewal starts again with a longer lock if the machine has stalled for so long that the lock may have ended by right.
func (q *shareQueue) lockRenewal(ctx context.Context) error {
	for lock := 2 * time.Second; ; lock *= 2 {
		attempt := newShareQueue(q.p, q.client, q.admin, fmt.Sprint(q.topic, "-", lock))
		stalled, err := attempt.renewBeyond(ctx, lock)
		ended := attempt.end(ctx)
		if err == nil || !stalled || ctx.Err() != nil {
			return errors.Join(err, ended)
		}
	}
}

// renewBeyond holds a record for longer than its lock, and accepts it. stalled is set if a renewal may have been late.
func (q *shareQueue) renewBeyond(ctx context.Context, lock time.Duration) (stalled bool, err error) {
	if err := q.create(ctx, 1, 1, fmt.Sprint("share.record.lock.duration.ms=", lock.Milliseconds())); err != nil {
		return false, err
	}
	lockedAfter := time.Now()
	m, got, err := q.hold(ctx, memberOptions{limit: 1})
	for end, t := time.Now().Add(lock*5/4), renew; err == nil && t == renew; time.Sleep(lock / 10) {
		sent := time.Now()
		if sent.After(end) {
			t = accept
		}
		err = m.commit(ctx, decided(got, always(t)))
		stalled, lockedAfter = stalled || time.Since(lockedAfter) >= lock, sent
	}
	return stalled, steps(
		func() error { return err },
		func() error { return q.drain(ctx, always(accept)) },
		func() error { return q.delivered(1, each(1)) })
}

func (q *shareQueue) recordLimit(ctx context.Context) error {
	if err := q.create(ctx, 1, 20); err != nil {
		return err
	}
	var held [][]delivery
	for range 2 {
		_, got, err := q.hold(ctx, memberOptions{limit: 5})
		if err != nil {
			return err
		}
		held = append(held, got)
		if len(got) != 5 {
			return fmt.Errorf("a poll returned %d records, not 5", len(got))
		}
	}
	for i, m := range q.members {
		if err := m.commit(ctx, decided(held[i], always(accept))); err != nil {
			return err
		}
	}
	return steps(func() error { return q.drain(ctx, always(accept)) }, func() error { return q.delivered(20, each(1)) })
}

func (q *shareQueue) severalMembers(ctx context.Context) error {
	err := q.create(ctx, 1, 0)
	for i := 0; i < 3 && err == nil; i++ {
		_, err = q.join(ctx, memberOptions{})
	}
	n := 0
	for _, m := range q.members {
		for got := []delivery(nil); len(got) == 0 && err == nil; n++ {
			if err = q.produce(ctx, &kgo.Record{Value: fmt.Append(nil, n)}); err == nil {
				got, err = q.round(ctx, m, always(accept))
			}
		}
	}
	return steps(func() error { return err }, func() error { return q.drain(ctx, always(accept)) }, func() error { return q.delivered(n, each(1)) })
}

func (q *shareQueue) readCommitted(ctx context.Context) error {
	q.topic = reference + "-mixed"
	err := steps(func() error { return q.configure(ctx, "share.isolation.level=read_committed") }, func() error { return q.work(ctx, always(accept)) })
	for value, counts := range q.counts {
		if !strings.HasPrefix(value, "commit-") || len(counts) != 1 {
			return fmt.Errorf("%s came with the delivery counts %v", value, counts)
		}
	}
	if err == nil && len(q.counts) != mixedCommitted {
		err = fmt.Errorf("%d records were delivered, not %d", len(q.counts), mixedCommitted)
	}
	return err
}

func (q *shareQueue) resetLatest(ctx context.Context) error {
	if err := q.create(ctx, 1, 5, "share.auto.offset.reset=latest"); err != nil {
		return err
	}
	m, err := q.join(ctx, memberOptions{})
	for err == nil && len(q.counts) == 0 { // a client cannot tell when its first fetch has arrived
		if err = q.produce(ctx, &kgo.Record{Value: []byte("new")}); err == nil {
			_, err = q.round(ctx, m, always(accept))
		}
	}
	if err == nil && (len(q.counts) != 1 || q.counts["new"] == nil) {
		err = fmt.Errorf("old records were delivered: %v", q.counts)
	}
	return err
}

func (q *shareQueue) resetByDuration(ctx context.Context) error {
	aged := func(value string, age time.Duration) *kgo.Record {
		return &kgo.Record{Value: []byte(value), Timestamp: time.Now().Add(-age)}
	}
	return steps(
		func() error { return q.create(ctx, 1, 0, "share.auto.offset.reset=by_duration:PT1H") },
		func() error { return q.produce(ctx, aged("old", 2*time.Hour), aged("0", 30*time.Minute), aged("1", 0)) },
		func() error { return q.work(ctx, always(accept)) },
		func() error { return q.delivered(2, each(1)) })
}

func (q *shareQueue) deadLetters(ctx context.Context) error {
	topic := "dlq." + q.topic
	decisions := []ackType{accept, reject, release}
	var records []*kgo.Record
	for i := range decisions {
		records = append(records, &kgo.Record{Key: fmt.Append(nil, "key-", i), Value: fmt.Append(nil, i), Headers: []kgo.RecordHeader{{Key: "trace", Value: fmt.Append(nil, i)}}})
	}
	return steps(
		func() error {
			return createTopic(ctx, q.admin, topic, 1, q.p.factor, map[string]string{"errors.deadletterqueue.group.enable": "true"})
		},
		func() error {
			return q.create(ctx, 1, 0, "share.delivery.count.limit=2", "errors.deadletterqueue.topic.name="+topic, "errors.deadletterqueue.copy.record.enable=true")
		},
		func() error { return q.produce(ctx, records...) },
		func() error { return q.work(ctx, func(d delivery) ackType { return decisions[d.offset] }) },
		func() error { return q.checkLetters(ctx, topic) })
}

// checkLetters compares the dead letters with the records 1 and 2, which were delivered once and twice.
func (q *shareQueue) checkLetters(ctx context.Context, topic string) error {
	ends, err := kadm.NewClient(q.admin).ListEndOffsets(ctx, topic)
	if err != nil {
		return err
	}
	letters, err := readUntil(ctx, q.p, ends, kgo.ReadUncommitted())
	if err != nil {
		return err
	}
	var got, want []string
	for _, r := range letters {
		var text strings.Builder
		fmt.Fprintf(&text, "%s %s", r.Key, r.Value)
		for _, h := range r.Headers {
			if h.Key != "__dlq.errors.timestamp" {
				fmt.Fprintf(&text, " %s=%s", strings.TrimPrefix(h.Key, "__dlq.errors."), h.Value)
			}
		}
		got = append(got, text.String())
	}
	for i, message := range []string{"Offset rejected by client.", "Offset delivery count exceeded the threshold."} {
		text := fmt.Sprintf("key-%[1]d %[1]d topic=%[2]s partition=0 offset=%[1]d group=%[3]s delivery.count=%[1]d message=%[4]s", i+1, q.topic, q.group, message)
		if q.p.binary != "kafka" { // which drops the record's headers
			text += fmt.Sprint(" trace=", i+1)
		}
		want = append(want, text)
	}
	slices.Sort(got)
	if !slices.Equal(slices.Compact(got), want) { // a letter is written at least once
		return fmt.Errorf("the dead letters are %q, not %q", got, want)
	}
	return nil
}

func (q *shareQueue) backoff(ctx context.Context) error {
	var times []time.Time
	decide := func(delivery) ackType {
		times = append(times, time.Now())
		return release
	}
	err := steps(
		func() error {
			return q.create(ctx, 1, 1, "millrace.share.backoff.ms=300", "share.delivery.count.limit=3")
		},
		func() error { return q.work(ctx, decide) },
		func() error { return q.delivered(1, each(1, 2, 3)) })
	for i := 0; err == nil && i < 2; i++ {
		if got, want := times[i+1].Sub(times[i]), 300*time.Millisecond<<i; got < want {
			err = fmt.Errorf("delivery %d came after %v, before the back-off of %v", i+2, got, want)
		}
	}
	return err
}
