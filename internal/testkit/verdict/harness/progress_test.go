package harness

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
)

// timeline drives a recorder. Each event takes a second.
type timeline struct{ *recorder }

func newTimeline() timeline { return timeline{newRecorder(verdict.Expectation{From: "in"})} }

func (l timeline) tick() { l.start = l.start.Add(-time.Second) }

func (l timeline) write(p verdict.Partition, end int64) {
	l.tick()
	l.arrive(p, end)
}

func (l timeline) commit(group string, p verdict.Partition, offset int64) {
	l.tick()
	l.useGroup(group)
	l.finishUpTo(group, map[verdict.Partition]int64{p: offset})
	l.advance(faultrule.Exchange{Began: time.Now()}, map[verdict.Partition]int64{p: offset})
}

func (l timeline) want(t *testing.T, w watch, want ...string) {
	t.Helper()
	lagging, _ := l.lagging(w)
	var got []string
	for _, p := range lagging {
		got = append(got, fmt.Sprint(p.Group, " ", p.Partition))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got lagging %q, want %q", got, want)
	}
}

func (l timeline) watch() watch { return watch{ends: l.ends(), since: l.now(), thorough: true} }

func TestEachPartitionOfEachGroupMustAdvance(t *testing.T) {
	l := newTimeline()
	in, busy, idle := verdict.Partition{Topic: "in"}, verdict.Partition{Topic: "retries"}, verdict.Partition{Topic: "retries", Index: 1}
	for _, p := range []verdict.Partition{in, busy, idle} {
		l.write(p, 5)
		l.commit("a", p, 5)
	}
	l.commit("b", in, 5)
	l.write(in, 10)
	l.write(busy, 10)
	w := l.watch()
	l.commit("a", in, 10)
	l.commit("a", busy, 5)
	l.want(t, w, "b in-0", "a retries-0")
	l.commit("a", busy, 6)
	l.want(t, w, "b in-0")
	l.tick()
	w.started = l.now()
	l.want(t, w)
}

func TestDelayedTopicIsJudgedOnceItsDelayIsKnown(t *testing.T) {
	l, retries := newTimeline(), verdict.Partition{Topic: "retries"}
	l.subscribe("a", retries.Topic)
	l.commit("a", verdict.Partition{Topic: "in"}, 1)
	l.write(retries, 5)
	l.want(t, l.watch())
	if got := l.stages().unjudged; !slices.Equal(got, []string{"retries"}) {
		t.Errorf("got unjudged %q, want retries", got)
	}
	l.start = l.start.Add(-time.Minute)
	l.commit("a", retries, 5)
	l.write(retries, 10)
	l.want(t, l.watch(), "a retries-0")
	if got := l.stages(); got.delay < time.Minute || len(got.unjudged) > 0 {
		t.Errorf("got %+v, want a delay of a minute and no unjudged topic", got)
	}
	l.exempt("a", retries.Topic)
	l.want(t, l.watch())
}

func TestStateThatIsLoadedAtAStartIsNotJudged(t *testing.T) {
	l, state := newTimeline(), verdict.Partition{Topic: "state"}
	l.write(state, 5)
	l.tick()
	l.abandon()
	l.commit("restore", state, 5)
	l.write(state, 10)
	l.want(t, l.watch())
}

func TestAbortedRecordsDoNotWait(t *testing.T) {
	l, retries, id := newTimeline(), verdict.Partition{Topic: "retries"}, "t"
	l.write(retries, 5)
	l.commit("a", retries, 5)
	l.arriveFrom(&id, retries, 10)
	l.endTransaction(faultrule.Exchange{}, id)
	l.want(t, l.watch())
}

func TestAnyAcknowledgementOfAShareGroupIsProgress(t *testing.T) {
	l, jobs := newTimeline(), verdict.Partition{Topic: "jobs"}
	l.groups["q"] = true
	l.write(jobs, 5)
	l.commit("q", jobs, 5)
	l.write(jobs, 10)
	w := l.watch()
	l.want(t, w, "q jobs-0")
	l.commit("q", jobs, 5)
	l.want(t, w)
}

func TestPromptDelayedAndUnreadTopicsDiffer(t *testing.T) {
	l, mid, retries := newTimeline(), verdict.Partition{Topic: "mid"}, verdict.Partition{Topic: "retries"}
	l.subscribe("c", "ignored")
	l.write(verdict.Partition{Topic: "ignored"}, 5)
	for end := range int64(steadyCommits) {
		l.write(retries, end+2)
		l.write(mid, end+2)
		l.commit("a", mid, end+2)
		l.start = l.start.Add(-time.Minute)
		l.commit("b", retries, end+2)
	}
	if prompt, delayed := l.readsPromptly("a", mid.Topic), l.readsPromptly("b", retries.Topic); !prompt || delayed {
		t.Errorf("got prompt %t and %t, want true and false", prompt, delayed)
	}
	if got := l.neverRead(); !slices.Equal(got, []string{"ignored"}) {
		t.Errorf("got never read %q, want ignored", got)
	}
	if got := l.regularGroups(0); got != 2 {
		t.Errorf("got %d regular groups, want 2", got)
	}
}
