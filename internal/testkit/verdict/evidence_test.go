package verdict

import (
	"slices"
	"strconv"
	"testing"
)

func delivered() *story {
	s := newStory(AtLeastOnce)
	s.write("in", Plain, "a")
	s.write("out", Plain, "a")
	return s
}

func TestMissingEvidenceIsInconclusive(t *testing.T) {
	for want, spoil := range map[string]func(*story){
		"no faults were":   func(s *story) { s.Calm = true },
		"ran out of work":  func(s *story) { s.Starved = true },
		"ended early":      func(s *story) { s.Halted = true },
		"no fault reached": func(s *story) { s.Faults[0].Missed = true },
		"did not run":      func(s *story) { s.Expect.Check = "true" },
		"1 required fault|kill|Allow": func(s *story) {
			s.Coverage = []Target{{Name: "extra"}, {Name: "kill", Required: true, Advice: "Allow"}}
		},
		"have the same key": func(s *story) {
			s.write("in", Plain, "a").Hash++
			s.write("out", Plain, "a")
		},
	} {
		s := delivered()
		spoil(s)
		s.want(t, "INCONCLUSIVE|"+want)
	}
}

func TestRepeatedKeysDoNotHideLoss(t *testing.T) {
	s := delivered()
	s.write("in", Plain, "a")
	s.want(t)
	s.write("in", Plain, "a").Hash++
	s.want(t, "FAIL lost-records")
}

func TestEqualInputIsNoEvidence(t *testing.T) {
	for distinct, want := range map[int][]string{
		5:   {"INCONCLUSIVE|many input records have the same key"},
		185: nil,
	} {
		s := newStory(AtLeastOnce)
		for n := range 200 {
			s.write("in", Plain, strconv.Itoa(n%distinct))
		}
		for n := range distinct {
			s.write("out", Plain, strconv.Itoa(n))
		}
		s.want(t, want...)
	}
}

func TestSinkSkipsTheChecksOfOutput(t *testing.T) {
	s := newStory("")
	s.Progress = []Time{s.write("in", Plain, "a").At}
	s.want(t)
	var got []Check
	for _, skip := range Analyze(&s.History).Skipped {
		got = append(got, skip.Check)
	}
	if want := []Check{CheckDuplicates, CheckOrder, CheckSideEffects, CheckTransactions, CheckRebalances}; !slices.Equal(got, want) {
		t.Errorf("got skipped %v, want %v", got, want)
	}
}

func TestFindingsWithoutAFault(t *testing.T) {
	for want, spoil := range map[string]func(*story){
		"FAIL lost-records|acks=1":     func(s *story) { s.Nodes, s.Habits.WeakWrite = 3, &WeakWrite{Acks: 1} },
		"WARN|acks=1":                  func(s *story) { s.Nodes, s.Habits.WeakWrite = 1, &WeakWrite{Acks: 1} },
		"WARN|outside them":            func(s *story) { s.Inits, s.Habits.PlainCommit = []Init{{}}, true },
		"WARN|--instances 2":           func(s *story) { s.Habits.NoGeneration = true },
		"WARN|never committed":         func(s *story) { s.Habits.NeverCommits = true },
		"WARN|is null":                 func(s *story) { s.Records[1].Null = true },
		"WARN|did not exit on SIGTERM": func(s *story) { s.Processes[0].Lingered = true },
	} {
		s := delivered()
		spoil(s)
		s.want(t, want)
	}
}

func TestCheckCommandPointsToItsFault(t *testing.T) {
	s := delivered()
	s.fault("second")
	s.Expect.Check = "check"
	for output, want := range map[string][]string{"missing: ['a']": {"a leader moved"}, "1 missing": {"a leader moved", "second"}} {
		s.Checked = &CommandResult{"exit status 1", output}
		s.want(t, "FAIL check-command|"+output)
		if got := Analyze(&s.History).Suspects; !slices.Equal(got, want) {
			t.Errorf("%s: got suspects %q, want %q", output, got, want)
		}
	}
}

func TestRepeatingARangeRestoresTheOrder(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Expect.Ordered = true
	s.write("in", Plain, "a", "b")
	s.write("out", Plain, "b", "a")
	s.want(t, "FAIL order")
	s.write("out", Plain, "b")
	s.want(t, "WARN duplicates")
}
