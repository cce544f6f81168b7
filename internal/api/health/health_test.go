package health

import (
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

func TestEveryKindSurvivesEncoding(t *testing.T) {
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
		if !strings.Contains(string(text), `"warnings":[`) {
			t.Errorf("%s: got %s, want a list of warnings", k.Name, text)
		}
		got, err := Decode(text)
		if err != nil || got.Healthy != (k.Severity == Warning) || !slices.Equal(kindsOf(slices.Concat(got.Problems, got.Warnings)), []string{k.Name}) {
			t.Errorf("%s: this release reads %+v and %v, want that one problem, and healthy only with a warning", k.Name, got, err)
		}
	}
}

func TestNewerKindKeepsItsExplanation(t *testing.T) {
	r, err := Decode([]byte(`{"warnings":[],"problems":[{"kind":"future","why":"cause","action":"remedy"}]}`))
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
