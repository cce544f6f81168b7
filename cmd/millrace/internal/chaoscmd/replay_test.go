//go:build unix

package chaoscmd

import (
	"testing"

	"github.com/spf13/cobra"

	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

func TestReplayKeepsTheFlagsAndQuotesTheArguments(t *testing.T) {
	c, p := &cobra.Command{}, &programFlags{}
	p.register(c)
	if err := c.ParseFlags([]string{"--exactly-once", "--to=a,b", "--check=test $X", "--junit=out.xml"}); err != nil {
		t.Fatal(err)
	}
	report := &verdict.Report{Suspects: []string{"reject:a"}}
	err := p.addReplay(c, harness.Options{Seed: 7, Command: []string{"java", "-Da=b c"}}, report)
	const want = "millrace chaos --seed 7 --faults reject:a --repeat 10 --check 'test $X' --exactly-once --to a --to b -- java '-Da=b c'"
	if err != nil || report.Replay != want {
		t.Errorf("got %q and %v, want %q", report.Replay, err, want)
	}
}
