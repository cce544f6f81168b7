package reportfile

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/render"
)

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Errors   int         `xml:"errors,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
	Out      string      `xml:"system-out"`
	Err      string      `xml:"system-err,omitempty"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Failure *junitFailure `xml:"failure"`
	Skipped *junitFailure `xml:"skipped"`
	Out     string        `xml:"system-out,omitempty"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// JUnit writes a test suite with one test case per check. Warnings are the output of their test case.
func JUnit(w io.Writer, r *verdict.Report) error {
	var text strings.Builder
	if err := render.Text(&text, r); err != nil {
		return err
	}
	suite := junitSuite{Name: fmt.Sprintf("millrace chaos, seed %d", r.Seed), Tests: len(r.Checks),
		Time: fmt.Sprintf("%.3f", r.Took.Seconds()), Out: text.String(), Err: human.Escape(r.Output, "\n\t")}
	for _, check := range r.Checks {
		c := junitCase{Name: string(check), Class: fmt.Sprintf("millrace.chaos.seed%d", r.Seed)}
		for _, f := range r.Findings {
			if f.Check != check {
				continue
			}
			var b strings.Builder
			b.WriteString(human.OneLine(f.Title) + "\n")
			render.WriteRows(&b, "  ", render.Details(f))
			switch {
			case !f.Fails:
				c.Out += "warning: " + b.String()
			case c.Failure == nil:
				suite.Failures++
				c.Failure = &junitFailure{human.OneLine(f.Title), b.String()}
			default:
				c.Failure.Text += b.String()
			}
		}
		for _, s := range r.Skipped {
			if s.Check == check {
				suite.Skipped++
				c.Skipped = &junitFailure{human.OneLine(s.Reason), human.OneLine(s.Fix)}
			}
		}
		suite.Cases = append(suite.Cases, c)
	}
	data, err := xml.MarshalIndent(struct {
		XMLName xml.Name   `xml:"testsuites"`
		Suite   junitSuite `xml:"testsuite"`
	}{Suite: suite}, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, data)
	return err
}
