package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/internal/base/human"
)

// unitFlag extends a flag of pflag with the syntax of package human. What pflag accepts keeps its meaning, such as 0
// and negative values, which the commands judge themselves.
type unitFlag struct {
	pflag.Value
	// convert rewrites a text in the form that Value accepts.
	convert func(string) (string, error)
}

func (f unitFlag) Set(text string) error {
	if f.Value.Set(text) == nil {
		return nil
	}
	plain, err := f.convert(text)
	if err != nil {
		return err
	}
	return f.Value.Set(plain)
}

// String writes a zero duration as 0, so that the help shows no default.
func (f unitFlag) String() string {
	if text := f.Value.String(); text != "0s" {
		return text
	}
	return "0"
}

func acceptUnits(f *pflag.Flag, convert func(string) (string, error)) {
	f.Value = unitFlag{f.Value, convert}
	f.DefValue = f.Value.String()
}

// acceptDurations lets every duration flag of a command tree take the syntax of [human.ParseDuration].
func acceptDurations(c *cobra.Command) {
	extend := func(f *pflag.Flag) {
		if _, extended := f.Value.(unitFlag); extended || f.Value.Type() != "duration" {
			return
		}
		acceptUnits(f, func(text string) (string, error) {
			d, err := human.ParseDuration(text)
			return d.String(), err
		})
	}
	c.Flags().VisitAll(extend)
	c.PersistentFlags().VisitAll(extend)
	for _, sub := range c.Commands() {
		acceptDurations(sub)
	}
}

// AcceptRate lets a numeric flag take the syntax of [human.ParseRate].
func AcceptRate(f *pflag.Flag, bytes bool) {
	decimals := -1
	if strings.HasPrefix(f.Value.Type(), "int") {
		decimals = 0
	}
	acceptUnits(f, func(text string) (string, error) {
		rate, err := human.ParseRate(text, bytes)
		return strconv.FormatFloat(rate, 'f', decimals, 64), err
	})
}

// AcceptTime lets a flag for Unix milliseconds take the syntax of [human.ParseTime].
func AcceptTime(f *pflag.Flag) {
	acceptUnits(f, func(text string) (string, error) {
		t, err := human.ParseTime(text, time.Now())
		if err == nil && t.UnixMilli() == 0 {
			return "", fmt.Errorf("%.100q is the timestamp 0, which stands for the default; add a millisecond", text)
		}
		return strconv.FormatInt(t.UnixMilli(), 10), err
	})
}
