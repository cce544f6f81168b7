package harness

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
	"millrace/partition/batch"
)

func TestEverySeedRequiresEveryGap(t *testing.T) {
	var c cycle
	for _, q := range []request{{produce, "out"}, {produce, "dlq"}, {api: endTxn}, {api: offsetCommit}} {
		c = append(c, recurrence{request: q, interval: time.Second, measured: true})
	}
	of := func(seed uint64) []step {
		o := &Options{Seed: seed, Nodes: 3, Instances: 2, Expect: verdict.Expectation{To: "out", AlsoTo: []string{"dlq"}}}
		return plan(o, 0, status{writes: true, heartbeat: classicHeartbeat}, c)
	}
	for seed := range uint64(20) {
		steps := of(seed)
		if !slices.Equal(steps, of(seed)) || slices.Equal(steps, of(seed+1)) {
			t.Errorf("seed %d: got %v, want the same plan for the same seed, and another for another", seed, steps)
		}
		for _, want := range []string{"kill-before-output:dlq", "reject:dlq", "outage:out", "kill-before-commit:EndTxn",
			"kill-before-commit:OffsetCommit", "kill-after-commit:OffsetCommit", "cut-leader", "pause-instance", "rebalance"} {
			if !slices.ContainsFunc(steps, func(s step) bool { return s.required && s.name() == want }) || CheckFault(want) != nil {
				t.Errorf("seed %d: got %v, want a required %s", seed, steps, want)
			}
		}
	}
}

func TestCommitIntervalIgnoresBurstsAndFaults(t *testing.T) {
	r := newRecorder(verdict.Expectation{})
	for _, ms := range []time.Duration{5000, 5010, 10010, 10100, 10200, 40000} {
		r.repeat(faultrule.Exchange{Began: r.start.Add(ms * time.Millisecond)}, request{api: offsetCommit})
		r.enter(mildFaults)
	}
	if got := r.cycle().commitInterval(); got != 5*time.Second {
		t.Errorf("got %v, want 5s", got)
	}
}

func TestOnlyRequestsWithWorkAreAimedAt(t *testing.T) {
	r := newRecorder(verdict.Expectation{})
	r.committed[verdict.Partition{Topic: "in"}] = 5
	ack := func(kind int8) wire.Message {
		return &wire.ShareFetchRequest{Topics: []wire.ShareFetchRequestFetchTopic{{Partitions: []wire.ShareFetchRequestFetchPartition{
			{AcknowledgementBatches: []wire.ShareFetchRequestAcknowledgementBatch{{AcknowledgeTypes: []int8{kind}}}}}}}}
	}
	const released = 2
	for api, pair := range map[string][2]wire.Message{offsetCommit: {commit(5), commit(6)}, acknowledge: {ack(released), ack(accepted)},
		endTxn: {&wire.EndTxnRequest{}, &wire.EndTxnRequest{Committed: true}}} {
		if idle, busy := r.hasWork(request{api: api}, pair[0], true), r.hasWork(request{api: api}, pair[1], true); idle || !busy {
			t.Errorf("%s: got work %t and %t, want false and true", api, idle, busy)
		}
	}
}

func TestCommitThatPassesASlowRecordIsEarly(t *testing.T) {
	r, in := newRecorder(verdict.Expectation{Guarantee: verdict.AtLeastOnce, From: "in", To: "out"}), verdict.Partition{Topic: "in"}
	for offset, id := range []string{"a", "slow", "c"} {
		r.expectOutput(id)
		r.locate(id, position{in, int64(offset)})
	}
	write := func(value string) {
		data, err := batch.Encode(nil, batch.Header{}, []batch.Record{{Value: []byte(value)}}, r.coders)
		if err != nil {
			t.Fatal(err)
		}
		r.traceOutput(data)
	}
	write(`{"ids":["a","c"]}`)
	if first, all := r.isEarly(commit(1)), r.isEarly(commit(3)); first || !all || r.s.commitsEarly {
		t.Errorf("got early %t, %t and %t, want only the commit of all three", first, all, r.s.commitsEarly)
	}
	r.committed[in] = 3
	write("slow")
	if !r.s.commitsEarly {
		t.Error("got no early commit, want one after the late output")
	}
}

func commit(offset int64) wire.Message {
	return &wire.OffsetCommitRequest{Topics: []wire.OffsetCommitRequestTopic{{Name: "in", Partitions: []wire.OffsetCommitRequestPartition{{CommittedOffset: offset}}}}}
}

func TestFaultsOnATopicThatIsWrittenAndReadAreRequired(t *testing.T) {
	r := newRun(Options{Nodes: 3, Rounds: 1, Quick: true, Restart: true, Expect: verdict.Expectation{From: "in", To: "out"}})
	write := func(at time.Duration, topics ...string) {
		for _, topic := range topics {
			r.seen.repeat(faultrule.Exchange{Began: r.seen.start.Add(at)}, request{produce, topic})
		}
	}
	r.seen.subscribe("g", "mid")
	r.seen.subscribe("g", "starts")
	write(time.Second, "out", "mid", "log", "starts")
	write(3*time.Second, "out", "mid", "log")
	r.seen.abandonedAt = verdict.Time(4 * time.Second)
	write(5*time.Second, "starts")
	planned := func(name string) bool {
		return slices.ContainsFunc(r.remaining(0, nil), func(s step) bool { return s.is(name) })
	}
	for name, want := range map[string]bool{"reject:mid": true, "deny:mid": true, "outage:mid": true, "reject:log": false, "reject:starts": false} {
		if got := planned(name); got != want {
			t.Errorf("%s: got planned %t, want %t", name, got, want)
		}
	}
	r.Quick, r.seen.start = false, r.seen.start.Add(-time.Hour)
	if !planned("reject:log") {
		t.Error("got no reject:log after an hour, want the optional faults in a slow run too")
	}
}
