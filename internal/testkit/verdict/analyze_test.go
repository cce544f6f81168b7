package verdict

import (
	"fmt"
	"hash/crc64"
	"slices"
	"strings"
	"testing"
)

// story builds a history by hand. Each event takes 10ms.
type story struct{ History }

func newStory(g Guarantee) *story {
	s := &story{History{Expect: Expectation{Guarantee: g, From: "in", To: "out"}, Processes: []Process{{}},
		Clients: []Client{{ID: "app", Software: "apache-kafka-java", Consumes: true}}, Committed: map[Partition]int64{}}}
	s.fault("a leader moved")
	return s
}

func (s *story) tick() Time {
	s.End += second / 100
	return s.End
}

func (s *story) fault(text string) {
	s.Faults = append(s.Faults, Fault{At: s.tick(), End: s.End, Name: text, Text: text})
}

// write appends records by an idempotent producer, and returns the last.
func (s *story) write(topic string, state State, ids ...string) *Record {
	for _, id := range ids {
		r := Record{Topic: topic, ID: id, Hash: crc64.Checksum([]byte(id), crc64.MakeTable(crc64.ISO)), State: state,
			At: s.tick(), FirstSent: s.End, Timestamp: int64(s.End), Client: "app", Fed: topic == "in"}
		for _, other := range s.Records {
			if other.Topic == topic {
				r.Offset++
			}
		}
		s.Records = append(s.Records, r)
		if !r.Fed {
			s.Progress = append(s.Progress, r.At)
		}
	}
	return &s.Records[len(s.Records)-1]
}

func (s *story) commit(offset int64) {
	s.Commits, s.Committed[Partition{Topic: "in"}] = append(s.Commits, s.tick()), offset
}

func (s *story) end(how Ending) {
	p := &s.Processes[len(s.Processes)-1]
	p.End, p.Ending, s.StopAt = s.tick(), how, s.End
}

func (s *story) restart() {
	s.fault("the program was killed")
	s.end(Killed)
	s.Processes = append(s.Processes, Process{Start: s.tick()})
}

func (s *story) register(id string, producer int64) {
	s.Inits = append(s.Inits, Init{s.tick(), id, producer})
}

// want checks the findings. Each is given as parts of its description, separated by "|".
func (s *story) want(t *testing.T, findings ...string) {
	t.Helper()
	if s.Processes[len(s.Processes)-1].Ending == "" {
		s.end(Stopped)
	}
	report := Analyze(&s.History)
	var got []string
	for _, f := range report.Findings {
		severity := map[bool]string{true: "FAIL", false: "WARN"}[f.Fails]
		got = append(got, fmt.Sprintln(severity, f.Check, f.Title, f.Example, f.Fault, f.Cause, f.Fix))
	}
	i := slices.IndexFunc(report.Skipped, func(s Skip) bool { return s.Needed })
	if report.Inconclusive {
		got = append(got, fmt.Sprintln("INCONCLUSIVE", report.Skipped[i]))
	}
	if len(got) != len(findings) {
		t.Fatalf("got findings %q, want %q", got, findings)
	}
	for i, parts := range findings {
		for part := range strings.SplitSeq(parts, "|") {
			if !strings.Contains(got[i], part) {
				t.Errorf("got %q, want it to contain %q", got[i], part)
			}
		}
	}
	all := strings.Join(findings, "")
	if want := !strings.Contains(all, "FAIL") && !strings.Contains(all, "INCONCLUSIVE"); report.Passed != want {
		t.Errorf("got passed %v, want %v", report.Passed, want)
	}
}

func TestAbortAndRetryIsExactlyOnce(t *testing.T) {
	s := newStory(ExactlyOnce)
	s.register("t", 0)
	s.write("in", Aborted, "x")
	s.write("in", Plain, "a", "b")
	s.write("metrics", Plain, "alive")
	s.write("out", Committed, "a")
	s.commit(2)
	s.write("out", Aborted, "b")
	s.write("metrics", Plain, "alive")
	s.restart()
	s.register("t", 0)
	s.write("out", Committed, "b")
	s.commit(3)
	s.write("mail", Plain, "b") // after the commit
	s.write("metrics", Plain, "alive")
	s.want(t, "WARN duplicates 2 records written twice to metrics")
}

func TestCommitBeforeProcessing(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b", "c", "d")
	s.write("out", Plain, "a")
	s.commit(2)
	s.restart()
	s.write("out", Plain, "c")
	s.commit(3)
	if waiting, committed := s.Backlog(); waiting != 1 || committed != 1 {
		t.Errorf("got a backlog of %d waiting and %d committed, want 1 and 1", waiting, committed)
	}
	s.want(t, `FAIL lost-records 1 input record lost|key "b" (in-0 offset 1)|was killed|Java: commit after`, `FAIL|never processed|"d"`)
}

func TestOtherCausesOfLoss(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b")
	s.write("in", Plain, "late").Late = true
	s.write("out", Plain, "b")
	s.commit(2)
	s.Clients[0].WeakAcks = true
	s.want(t, "FAIL|acks=all")
	s.SkippedTo = map[Partition]int64{{Topic: "in"}: 1}
	s.want(t, "FAIL|skipped|auto.offset.reset=earliest")
}

func TestDuplicates(t *testing.T) {
	for g, severity := range map[Guarantee]string{ExactlyOnce: "FAIL", AtLeastOnce: "WARN", "": "WARN"} {
		s := newStory(g)
		s.write("in", Plain, "a", "b")
		first := s.write("out", Plain, "a").Timestamp
		s.fault("a response was lost")
		retry := s.write("out", Plain, "a")
		retry.Producer, retry.Timestamp = -1, first
		s.write("out", Plain, "b")
		s.restart()
		s.write("out", Plain, "b")
		s.want(t, severity+"|by retries|offset 0 and again at out-0 offset 1|response was lost|enable.idempotence=true", severity+"|was killed|transactional.id")
	}
}

func TestRepeatedInputNeedsAsManyOutputs(t *testing.T) {
	s := newStory(ExactlyOnce)
	s.write("in", Plain, "a", "a")
	s.write("out", Committed, "a")
	s.want(t, "FAIL|never processed|offset 1")
	s.write("out", Committed, "a")
	s.want(t)
	s.write("out", Committed, "a")
	s.want(t, "FAIL duplicates|sendOffsetsToTransaction")
}

func TestOrder(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b")
	sent := s.tick()
	s.write("out", Plain, "b").Producer = -1
	late := s.write("out", Plain, "a")
	late.Producer, late.FirstSent = -1, sent
	s.want(t, `WARN order|"a" (out-0 offset 1) belongs before|enable.idempotence`)
	s.Expect.Ordered = true
	s.want(t, "FAIL order")
	s.Expect = Expectation{}
	s.want(t, "WARN order")
}

func TestSideEffects(t *testing.T) {
	for _, id := range []string{"a", "mail for a"} {
		s := newStory(ExactlyOnce)
		s.write("in", Plain, "a")
		s.write("mail", Plain, id)
		s.write("out", Aborted, "a")
		s.restart()
		s.write("mail", Plain, id)
		s.write("out", Committed, "a")
		s.want(t, "FAIL aborted-side-effects 1 side effect|mail-0 offset 0|was killed", "WARN duplicates")
	}
}

func TestAbortedInput(t *testing.T) {
	s := newStory(ExactlyOnce)
	s.Clients[0].ReadsUncommitted = true
	s.register("t", 0)
	s.write("in", Aborted, "x")
	s.write("in", Plain, "a")
	s.write("out", Committed, "a")
	s.want(t, "WARN|read_uncommitted")
	s.write("out", Committed, "x")
	s.want(t, `FAIL|aborted input record processed|"x"|isolation.level=read_committed`)
}

func TestOpenTransactions(t *testing.T) {
	s := newStory("")
	s.register("first", 0)
	s.write("out", Open, "a")
	s.want(t, `WARN open-transactions|"first"`)
	s.StopAt += 3 * second
	s.want(t, "FAIL open-transactions")

	s = newStory("")
	s.Clients[0].TransactionTimeout = 10 * second
	s.register("first", 0)
	s.write("out", Aborted, "a")
	s.restart()
	s.register("second", 1)
	s.End += 10 * second
	s.write("out", Committed, "a").Producer = 1
	s.want(t, `WARN|until the transaction timeout|"first"`, "WARN stall")
}

func TestStormsAndStalls(t *testing.T) {
	s := newStory("")
	s.Clients[0].SessionTimeout = 45 * second
	s.write("out", Plain, "a")
	s.restart()
	s.End += 44 * second
	s.write("out", Plain, "b")
	for range stormRebalances - 1 {
		s.Rebalances = append(s.Rebalances, Rebalance{At: s.tick(), Group: "g"})
	}
	s.want(t, "WARN stall no progress for 44.0s|to start again")
	s.Rebalances, s.Stuck = append(s.Rebalances, Rebalance{At: s.tick(), Group: "g"}), true
	s.want(t, "FAIL|did not recover", "WARN rebalance-storm|max.poll.interval.ms")
}

func TestRunsThatProveNothing(t *testing.T) {
	for want, spoil := range map[string]func(*story){
		"never connected":        func(s *story) { s.Clients, s.Progress = nil, nil },
		"neither wrote":          func(s *story) { s.Progress = nil },
		"failed: exit status 1":  func(s *story) { s.Processes[0] = Process{Ending: Exited, Error: "exit status 1"} },
		"when it was stopped":    func(s *story) { s.Processes[0].Error = "exit status 1" },
		"before the first fault": func(s *story) { s.Faults[0].Missed, s.Processes[0].Ending = true, Exited },
		"exited before it was":   func(s *story) { s.end(Exited) },
		"too much":               func(s *story) { s.Overflow = true },
		"in has no records":      func(s *story) { s.Records = s.Records[1:] },
		"out has no committed":   func(s *story) { s.Records = s.Records[:1] },
		"without a key":          func(s *story) { s.Records[0].ID = "" },
		"no output record has":   func(s *story) { s.Records[1].ID = "other" },
	} {
		s := newStory(AtLeastOnce)
		s.write("in", Plain, "a")
		s.write("out", Plain, "a")
		spoil(s)
		s.want(t, "FAIL|"+want)
	}
}

func TestSettingsHaveTheClientsNames(t *testing.T) {
	for c, want := range map[Client]string{
		{Software: "confluent-kafka-python"}: "librdkafka: enable.idempotence=true",
		{Software: "kafka-python"}:           "enable_idempotence=True",
		{Software: "kgo"}:                    "franz-go: remove kgo.DisableIdempotentWrite",
		{ID: "sarama"}:                       "Producer.Idempotent",
		{ID: "kafkajs"}:                      "idempotent: true",
		{ID: "mine"}:                         "in Kafka's names: enable.idempotence=true",
	} {
		if got := (&History{Clients: []Client{c}}).library(c.ID).fix(idempotence); !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q in it", c, got, want)
		}
	}
}

func TestOpenTransactionWithOnlyOffsets(t *testing.T) {
	for open, want := range map[Time]string{3 * second: "FAIL", 0: "WARN"} {
		s := newStory(ExactlyOnce)
		s.write("in", Plain, "a")
		s.write("out", Committed, "a")
		s.PendingOffsets = []PendingOffsets{{At: s.tick(), ID: "t", Group: "g"}}
		s.End += open
		s.want(t, want+` open-transactions 1 transaction left open with offsets but no records|group "g"`)
	}
}

// The record waits in the input through one kill, and is lost in the next.
func TestLossNamesTheKillAfterTheCommit(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a", "b")
	s.write("out", Plain, "a")
	s.restart()
	s.commit(2)
	s.Advances = map[Partition][]Advance{{Topic: "in"}: {{At: s.End, Offset: 2}}}
	s.restart()
	s.Faults[len(s.Faults)-1].Text = "the second kill"
	s.want(t, "FAIL lost-records 1 input record lost|the second kill")
}
