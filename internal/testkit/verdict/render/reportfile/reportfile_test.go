package reportfile

import (
	"encoding/xml"
	"io"
	"strings"
	"testing"

	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/render"
)

const hostile = "<script>]]>\x1b[2J\x00\xff\nPASSED"

func hostileReport() *verdict.Report {
	fault := verdict.Fault{Text: hostile}
	return &verdict.Report{
		Expect: verdict.Expectation{Guarantee: verdict.ExactlyOnce, From: hostile, To: hostile, Header: hostile},
		Checks: []verdict.Check{verdict.CheckProgram, verdict.CheckOrder, verdict.CheckStall},
		Findings: []verdict.Finding{
			{Check: verdict.CheckProgram, Fails: true, Title: hostile, Example: hostile, Fault: &fault},
			{Check: verdict.CheckOrder, Title: "reordered"}},
		Stall: verdict.Stall{Length: 1, Fault: &fault}, Faults: []verdict.Fault{fault}, Topics: []verdict.Topic{{Name: hostile}},
		Clients: []verdict.Client{{ID: hostile, Software: hostile}}, Command: []string{hostile}, Output: hostile,
		Activity: verdict.Activity{Input: []verdict.Time{0, 5}},
	}
}

func written(t *testing.T, write func(io.Writer, *verdict.Report) error) string {
	t.Helper()
	var b strings.Builder
	if err := write(&b, hostileReport()); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	if strings.ContainsAny(text, "\x1b\x00") || strings.Contains(text, "\xff") {
		t.Errorf("got %q, want control characters escaped", text)
	}
	return text
}

func TestTextKeepsItsLines(t *testing.T) {
	if text := written(t, render.Text); strings.Contains(text, "\nPASSED") || !strings.Contains(text, "\nFAILED: exactly-once") {
		t.Errorf("got %q, want a single result line, FAILED", text)
	}
}

func TestHTMLEscapes(t *testing.T) {
	if page := written(t, HTML); strings.Contains(page, "<script") || !strings.Contains(page, "&lt;script&gt;") || strings.Contains(page, "ZgotmplZ") {
		t.Errorf("got %s, want the markup as text", page)
	}
}

func TestJUnit(t *testing.T) {
	var got struct {
		Suite junitSuite `xml:"testsuite"`
	}
	if err := xml.Unmarshal([]byte(written(t, JUnit)), &got); err != nil {
		t.Fatal(err)
	}
	s := got.Suite
	if s.Tests != 3 || s.Failures != 1 || len(s.Cases) != 3 {
		t.Fatalf("got %+v, want 3 tests and 1 failure", s)
	}
	if f := s.Cases[0].Failure; f == nil || !strings.HasPrefix(f.Message, "<script>]]>") {
		t.Errorf("got failure %+v, want the finding's title", f)
	}
	if c := s.Cases[1]; c.Failure != nil || !strings.Contains(c.Out, "warning: reordered") {
		t.Errorf("got %+v, want a warning that passes", c)
	}
}

func TestInconclusiveInEveryFormat(t *testing.T) {
	r := &verdict.Report{Inconclusive: true, Checks: []verdict.Check{verdict.CheckLoss},
		Skipped: []verdict.Skip{{Check: verdict.CheckLoss, Needed: true, Reason: "no kill" + hostile, Fix: hostile}}}
	for want, write := range map[string]func(io.Writer, *verdict.Report) error{
		"\nINCONCLUSIVE: ": render.Text, `<skipped message="no kill&lt;`: JUnit, "INCONCLUSIVE: no kill&lt;": HTML} {
		var b strings.Builder
		if err := write(&b, r); err != nil || !strings.Contains(b.String(), want) || strings.Contains(b.String(), "\x1b") {
			t.Errorf("got %q and %v, want %q and no control characters", b.String(), err, want)
		}
	}
}

func TestTextNamesTheFaultOfAStallAndTheLimitOfOutages(t *testing.T) {
	r := &verdict.Report{Expect: verdict.Expectation{Check: "check"}, Repeat: 10, Outage: 15e9,
		Coverage: []verdict.Target{{Name: "expire-session", Required: true, Stalls: 1}}}
	var b strings.Builder
	if err := render.Text(&b, r); err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]bool{"stalled after: expire-session": true, "longer than 15.0s": true, "not reached": false, "0 times": false} {
		if strings.Contains(b.String(), part) != want {
			t.Errorf("got %q, want %q in it: %t", b.String(), part, want)
		}
	}
}
