package verdict

import (
	"slices"
	"strings"
	"testing"
)

// refuse adds a fault that fails the write of some ids.
func (s *story) refuse(ids ...string) {
	s.fault("reject:out")
	f := &s.Faults[len(s.Faults)-1]
	f.Kind, f.Error, f.Refuses, f.Carried = "reject", "POLICY_VIOLATION", true, map[string]bool{}
	for _, id := range ids {
		f.Carried[id] = true
	}
}

func (s *story) advance(p Partition, offset int64) {
	if s.Advances == nil {
		s.Advances = map[Partition][]Advance{}
	}
	s.Advances[p], s.Committed[p] = append(s.Advances[p], Advance{s.tick(), offset}), offset
}

func TestIgnoredWriteErrorIsNotBlamedOnALaterFault(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Clients[0].Software = "confluent-kafka-python"
	s.write("in", Plain, "a", "b")
	s.refuse("a")
	s.write("out", Plain, "b")
	s.fault("later")
	s.advance(Partition{Topic: "in"}, 2)
	s.want(t, "FAIL lost-records|reject:out|failed with POLICY_VIOLATION|librdkafka: the error in the delivery report")
	if got := Analyze(&s.History).Suspects; !slices.Equal(got, []string{"reject:out"}) {
		t.Errorf("got suspects %q, want only reject:out", got)
	}
}

func TestExitAfterAnEarlyCommitIsNoIgnoredError(t *testing.T) {
	for want, commitFirst := range map[string]bool{
		"committed before the output|Java: commit after": true, "Act on the result": false,
	} {
		s := newStory(AtLeastOnce)
		s.write("in", Plain, "a", "b")
		s.write("out", Plain, "b")
		s.refuse("a")
		f := &s.Faults[len(s.Faults)-1]
		f.CarriedAt, f.Outcome = s.tick(), ExitedAndResumed
		s.advance(Partition{Topic: "in"}, 2)
		if commitFirst {
			f.CarriedAt = s.tick()
		}
		s.want(t, "FAIL lost-records|reject:out|"+want)
	}
}

func TestExitAfterALostCommitResponseShowsAnEarlyCommit(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b")
	s.write("out", Plain, "a")
	s.fault("lose-commit-response")
	s.Faults[len(s.Faults)-1].Outcome = ExitedAndResumed
	s.advance(Partition{Topic: "in"}, 2)
	s.want(t, "FAIL lost-records|lose-commit-response|then exited on an error|Java: commit after")
}

func TestEarlierLossDoesNotHideACommitBeforeAKill(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b")
	s.refuse("a")
	s.write("out", Plain, "b")
	s.advance(Partition{Topic: "in"}, 2)
	s.End += second
	s.write("in", Plain, "c", "d")
	s.fault("kill-before-output:out")
	s.advance(Partition{Topic: "in"}, 4)
	s.end(Killed)
	s.Processes = append(s.Processes, Process{Start: s.tick()})
	f := &s.Faults[len(s.Faults)-1]
	f.Kind, f.End = "kill-before-output", s.End
	s.want(t, "FAIL lost-records 1 input|reject:out|Act on the result",
		"FAIL lost-records 2 input|kill-before-output|Java: commit after")
}

func TestAdviceAfterAFailedWriteInATransaction(t *testing.T) {
	for want, between := range map[string]func(*story){
		"no abort followed|Java: |abort the transaction": func(*story) {},
		"without reading its input again|After an abort": func(s *story) { s.Aborts = append(s.Aborts, s.tick()) },
		"went on after a failed transaction":             func(s *story) { s.register("t", 0) },
	} {
		s := newStory(ExactlyOnce)
		s.Habits.OffsetsInTransaction = true
		s.Aborts = append(s.Aborts, s.tick()) // of an earlier transaction
		s.write("in", Plain, "a", "b")
		s.refuse("a")
		between(s)
		s.write("out", Committed, "b")
		s.advance(Partition{Topic: "in"}, 2)
		s.Aborts = append(s.Aborts, s.tick())
		s.want(t, "FAIL lost-records|reject:out|"+want)
	}
}

func TestAdviceAfterAnEarlyCommitFitsTheRequests(t *testing.T) {
	for name, test := range map[string]struct {
		habits       Habits
		want, refuse string
	}{
		"share group":  {Habits{ShareGroup: true}, "Accept a record only after", "auto.commit"},
		"each batch":   {Habits{CommitInterval: second / 10}, "commit after", "auto.commit"},
		"timer":        {Habits{CommitInterval: 5 * second}, "enable.auto.commit=false", "Accept"},
		"transactions": {Habits{OffsetsInTransaction: true}, "only the offsets", "auto.commit"},
	} {
		s := newStory(AtLeastOnce)
		s.Habits = test.habits
		s.write("in", Plain, "a", "b")
		s.write("out", Plain, "a")
		s.commit(2)
		s.restart()
		fix := Analyze(&s.History).Findings[0].Fix
		if !strings.Contains(fix, test.want) || strings.Contains(fix, test.refuse) {
			t.Errorf("%s: got %q, want %q and no %q", name, fix, test.want, test.refuse)
		}
	}
}

func TestAdviceOnDuplicatesFitsTheProgram(t *testing.T) {
	for want, change := range map[string]func(*story){
		"neither had the input offsets|sendOffsetsToTransaction": func(*story) {},
		"although the program sends offsets":                     func(s *story) { s.Habits.OffsetsInTransaction = true },
		"cannot join a transaction":                              func(s *story) { s.Habits.ShareGroup = true },
		"kafka-go has no":                                        func(s *story) { s.Clients[0].Software = "segmentio/kafka-go" },
	} {
		s := newStory(ExactlyOnce)
		s.write("in", Plain, "a")
		s.write("out", Committed, "a", "a")
		change(s)
		s.want(t, "FAIL duplicates|"+want)
	}
}

func TestResentRecordIsNotBlamedOnIdempotence(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Expect.Ordered = true
	s.write("in", Plain, "a", "b")
	s.refuse("a")
	s.write("out", Plain, "b", "a").Producer = -1
	s.want(t, "FAIL order|sent it again after later records|seek back")
}

func TestCheckCommandNamesTheFaultOfLostOutput(t *testing.T) {
	for output, want := range map[string]string{"1 missing: evt-2": "reject:out", "missing: evt-4": "was killed", "2 missing": "<nil>"} {
		s := newStory("")
		s.Expect.From, s.Expect.Check = "", "check"
		s.write("out", Plain, "evt-1")
		s.refuse("evt-2")
		s.write("out", Plain, "evt-3")
		s.restart()
		s.write("out", Plain, "evt-5")
		s.fault("later")
		s.Checked = &CommandResult{"exit status 1", output}
		s.want(t, "FAIL check-command|"+want)
	}
}

func TestRecordInARetryTopic(t *testing.T) {
	retries := Partition{Topic: "retries"}
	s := delivered()
	s.Stages = []string{retries.Topic}
	s.write("in", Plain, "b")
	s.write(retries.Topic, Plain, "b")
	s.commit(2)
	s.want(t, "FAIL|never processed|forwarded to retries-0")
	s.Unjudged = s.Stages
	s.want(t, "INCONCLUSIVE|waiting in retries")
	s.fault("second")
	s.advance(retries, 1)
	s.want(t, "FAIL|committed with no output|second")
}

func TestStalledPartitionFailsOnlyIfARestartResumesIt(t *testing.T) {
	s := delivered()
	s.fault("rebalance")
	s.Stalled = []StalledPartition{{Partition: Partition{"retries", 1}, Group: "g", Since: s.End, Until: s.tick()}}
	s.restart()
	s.want(t, "WARN stall|retries-1", "INCONCLUSIVE|stopped reading")
	s.Stalled[0].Resumed = true
	s.want(t, `FAIL stall|retries-1|group "g"|rebalance|as soon as it was restarted`)
}

func TestReplayPassesOnlyWithAllItsRepetitions(t *testing.T) {
	for _, guarantee := range []Guarantee{AtLeastOnce, ""} {
		s := delivered()
		s.Expect.Guarantee, s.Repeat = guarantee, 10
		s.Coverage = []Target{{Name: "reject:out", Required: true, Times: 4}, {Name: "kill-busy"}}
		s.want(t, "INCONCLUSIVE|reject:out (reached 4 of 10 times)")
		s.Coverage[0].Times, s.Coverage[0].Reached = 10, true
		s.want(t)
	}
}

func TestComparisonWithRecordsInADelayedTopicIsInconclusive(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Expect.Compare = CompareRecords
	s.output("out", "a=x")
	s.References = append(s.References, newStory("").output("out", "a=x b=y"))
	s.want(t, "FAIL lost-records")
	s.Unjudged = []string{"retries"}
	s.want(t, "INCONCLUSIVE|still waited in retries")
}

func TestTopicThatStaysUnreadNeverPasses(t *testing.T) {
	s := delivered()
	s.Unread = []string{"mid"}
	s.want(t, "INCONCLUSIVE|subscribes to mid")
	s.Unread, s.Halted = nil, true
	s.Stalled = []StalledPartition{{Partition: Partition{"mid", 0}, Since: s.End, Until: s.End + 90*second, WasPrompt: true}}
	s.want(t, "FAIL stall|mid-0|also after a restart")
	if got := Analyze(&s.History).Stall.Length; got != 90*second {
		t.Errorf("got a longest stall of %v, want 90s", got)
	}
}

func TestUnprocessedRecordsFollowTheStallThatExplainsThem(t *testing.T) {
	s := delivered()
	s.write("in", Plain, "waiting")
	s.fault("reject:OffsetCommit")
	s.Faults[len(s.Faults)-1].Outcome, s.Stuck = NoProgress, true
	s.want(t, "FAIL stall|did not recover|reject:OffsetCommit", "FAIL|never processed|reject:OffsetCommit|stay paused")
}

func TestSinkThatCommitsBeforeAKillGetsItsSetting(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Expect.To, s.Expect.Check, s.Clients[0].Software = "", "check", "librdkafka"
	s.write("in", Plain, "record-1")
	s.Progress, s.Checked = []Time{s.End}, &CommandResult{"exit status 1", "missing record-1"}
	s.advance(Partition{Topic: "in"}, 1)
	s.restart()
	s.want(t, "FAIL check-command|offset was committed at|If they are automatic|enable.auto.offset.store=false")
}

func TestProgramWithoutOutputHasNoSuspects(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a")
	s.Progress = []Time{s.End}
	s.want(t, "FAIL|no committed records")
	if got := Analyze(&s.History).Suspects; got != nil {
		t.Errorf("got suspects %q, want none", got)
	}
}
