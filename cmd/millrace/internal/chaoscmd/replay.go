//go:build unix

package chaoscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
	"millrace/internal/testkit/verdict/harness"
)

// addReplay gives a failed report the command line that repeats only its suspects.
func (p *programFlags) addReplay(c *cobra.Command, o harness.Options, report *verdict.Report) error {
	if p.minimize && len(report.Suspects) > 0 {
		faults, err := harness.Minimize(c.Context(), o, report)
		if err != nil {
			return err
		}
		if faults != nil {
			report.Suspects = faults
		}
	}
	words := []string{"millrace", "chaos", "--seed", fmt.Sprint(o.Seed)}
	dropped := []string{"seed", "faults", "repeat", "rounds", "calm", "quick", "minimize", "json", "junit", "html", "output"}
	if len(report.Suspects) == 0 {
		words, dropped = append(words, "--calm"), append(dropped, "restart", "outage")
	} else {
		repeat := harness.Repeats(report.Suspects)
		if slices.Equal(report.Suspects, o.Faults) { // fewer repetitions might not have shown the failure
			repeat = max(repeat, o.Repeat)
		}
		words = append(words, "--faults", strings.Join(report.Suspects, ","), "--repeat", fmt.Sprint(repeat))
	}
	if len(report.Suspects) > harness.FewSuspects && !p.minimize {
		words = append(words, "--minimize")
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case slices.Contains(dropped, f.Name) || (p.set.Lookup(f.Name) == nil && f.Name != "nodes"):
		case isList:
			for _, value := range list.GetSlice() {
				words = append(words, "--"+f.Name, value)
			}
		case f.Value.Type() == "bool":
			words = append(words, strings.TrimSuffix("--"+f.Name+"="+f.Value.String(), "=true"))
		default:
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	words = slices.Concat(words, []string{"--"}, o.Command)
	for i, word := range words {
		words[i] = strings.TrimPrefix(human.ShellArgument(word, "ARGUMENT"), "-- ") // flags must stay flags
	}
	report.Replay = strings.Join(words, " ")
	return nil
}
