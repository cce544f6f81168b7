package health

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestKindsAreComplete(t *testing.T) {
	name, previous := regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`), ""
	for _, k := range Kinds() {
		if !name.MatchString(k.Name) || k.Name == previous {
			t.Errorf("got the name %q, want a unique one of lower-case words", k.Name)
		}
		if !slices.Contains([]Severity{Error, Warning, Blocker}, k.Severity) || k.Meaning == "" || k.Cause == "" || k.Action == "" {
			t.Errorf("got %+v, want a severity, a meaning, a cause and an action", k)
		}
		if action := k.ActionFor(Subject{}); strings.ContainsAny(action, "{}|") {
			t.Errorf("%s: got the action %q, want known placeholders only, and no | that would break the manual's table", k.Name, action)
		}
		previous = k.Name
	}
}

func TestNamesStayText(t *testing.T) {
	for id, want := range map[string]string{
		"pay":       "abort pay`",
		"a; rm -r":  "abort 'a; rm -r'`",
		"--all":     "abort -- --all`",
		"{topic}":   "abort '{topic}'`",
		"a\x1b[2Jb": "abort ID`",
	} {
		p := LongTransaction.Because(Subject{Transaction: id}, id+"\n", id+"\n")
		if !strings.HasSuffix(p.Action, want) || strings.ContainsAny(p.Message+p.Cause, "\x1b\n") {
			t.Errorf("%q: got %q, want escaped texts, and an action that ends with %s", id, []string{p.Message, p.Cause, p.Action}, want)
		}
	}
}

func kindsOf(problems []Problem) (names []string) {
	for _, p := range problems {
		names = append(names, p.Kind)
	}
	return names
}

// TestOldClientSeesOnlyItsKinds reads a report as the command line of 0.3.0 does.
func TestOldClientSeesOnlyItsKinds(t *testing.T) {
	for _, k := range Kinds() {
		if k.Severity == Blocker {
			continue
		}
		var r Report
		Add(&r, k.Problem(OnBroker(1), "text"))
		text, err := Encode(r)
		if err != nil {
			t.Fatal(err)
		}
		var old struct {
			Healthy  bool
			Problems []Problem
		}
		if err := json.Unmarshal(text, &old); err != nil {
			t.Fatal(err)
		}
		listed := k.Severity == Error && slices.Contains(releasedKinds, k)
		healthy := k.Severity == Warning || k == CheckFailed
		if (len(old.Problems) > 0) != listed || old.Healthy != healthy {
			t.Errorf("%s: 0.3.0 reads %+v, want listed %v and healthy %v", k.Name, old, listed, healthy)
		}
		got, err := Decode(text)
		if err != nil || got.Healthy != (k.Severity == Warning) || !slices.Equal(kindsOf(slices.Concat(got.Problems, got.Warnings)), []string{k.Name}) {
			t.Errorf("%s: this release reads %+v and %v, want that one problem, and healthy only with a warning", k.Name, got, err)
		}
	}
}

func TestOldReportIsExplained(t *testing.T) {
	r, err := Decode([]byte(`{"healthy":false,"problems":[
		{"kind":"broker-down","message":"broker 3 is down or fenced"},
		{"kind":"under-replicated","message":"replicas are not in sync","partitions":2,"examples":["t-0","t-1"]},
		{"kind":"unheard-of","message":"broker 1 has something else"}],
		"brokers":[{"broker":1,"up":true,"demoted":"operator","blockers":[{"kind":"majority","message":"m"}]},{"broker":3}]}`))
	if err != nil || r.Healthy || len(r.Problems) != 3 {
		t.Fatalf("got %+v and %v, want three problems", r, err)
	}
	if p := r.Problems[0]; !strings.Contains(p.Action, "broker replace 3`") || !IsAbout(p, 3) {
		t.Errorf("got %+v, want the subject and the action for broker 3", p)
	}
	if p := r.Problems[1]; !strings.Contains(p.Cause, "on broker 3 are unreachable") || p.Partitions != 2 {
		t.Errorf("got %+v, want two partitions, with broker 3 as the cause", p)
	}
	if p := r.Problems[2]; p.Cause != "" || p.Action != "" {
		t.Errorf("got %+v, want no explanation of an unknown kind", p)
	}
	if got, want := kindsOf(r.Warnings), []string{BrokerDemoted.Name, CheckUnsupported.Name}; !slices.Equal(got, want) {
		t.Errorf("got the warnings %v, want %v", got, want)
	}
	if p := r.Brokers[0].Blockers[0]; p.Severity != Blocker || p.Action == "" {
		t.Errorf("got %+v, want a blocker with an action", p)
	}
}

func TestOldRouteProblemBlocksNoRestart(t *testing.T) {
	r, err := Decode([]byte(`{"healthy":false,"problems":[{"kind":"replication-route","message":"broker 2 replicates over links"}]}`))
	if err != nil || !r.Healthy || len(r.Problems) > 0 || !ReplicationRoute.Is(r.Warnings[0]) {
		t.Errorf("got %+v and %v, want a healthy cluster with that warning", r, err)
	}
}

func TestNewerKindKeepsItsExplanation(t *testing.T) {
	r, err := Decode([]byte(`{"problems":[],"warnings":[],"newerProblems":[{"kind":"future","why":"cause","action":"remedy"}]}`))
	if err != nil || r.Healthy || len(r.Problems) != 1 || r.Problems[0].Cause != "cause" || r.Problems[0].Action != "remedy" {
		t.Errorf("got %+v and %v, want the problem as the broker has explained it", r, err)
	}
}

func TestManyWarningsAreCounted(t *testing.T) {
	var r Report
	for i := range 2 * 25 {
		Add(&r, TablePaused.Problem(Subject{}, fmt.Sprint(i/2)))
	}
	Add(&r, TableGap.Problem(Subject{}, "another kind"))
	got := Shorten(r.Warnings)
	if len(got) != maxWarnings+2 || got[maxWarnings].Message != "15 more warnings of the kind table-paused" || !TableGap.Is(got[maxWarnings+1]) {
		t.Errorf("got %+v, want %d of 25 different warnings, the number of the others, and the other kind", got, maxWarnings)
	}
}

func TestAPausedTopicIsListedOnce(t *testing.T) {
	var r Report
	for _, cause := range []string{"read tcp 127.0.0.1:40001: reset", "read tcp 127.0.0.1:40002: reset"} {
		Add(&r, MirrorPaused.Because(Subject{Mirror: "m", Topic: "t"}, "topic t of mirror m is paused", cause),
			MirrorPaused.Because(Subject{Mirror: "m"}, "mirror m cannot copy everything", cause))
	}
	if len(r.Warnings) != 3 {
		t.Errorf("got %+v, want the topic once, and the mirror with each cause", r.Warnings)
	}
}
