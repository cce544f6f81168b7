package main

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
)

func TestEveryDurationFlagTakesTheSameSyntax(t *testing.T) {
	checked := 0
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			checked++
			for text, want := range map[string]string{"1d": "24h0m0s", "PT90S": "1m30s", "-1s": "-1s", "0": "0"} {
				if err := f.Value.Set(text); err != nil || f.Value.String() != want {
					t.Errorf("%s --%s %s: got %s and %v, want %s", c.CommandPath(), f.Name, text, f.Value, err, want)
				}
			}
		})
		for _, sub := range c.Commands() {
			check(sub)
		}
	}
	check(rootCommand(cli.NewSession(cli.Streams{})))
	if checked == 0 {
		t.Error("got no duration flag, want at least --timeout")
	}
}

func TestNumericFlagsTakeUnits(t *testing.T) {
	root := rootCommand(cli.NewSession(cli.Streams{}))
	for _, c := range []struct {
		command          []string
		flag, text, want string
	}{
		{[]string{"chaos"}, "bulk", "8Mbit/s", "1000000"},
		{[]string{"chaos"}, "bulk", "0", "0"},
		{[]string{"bench", "produce"}, "rate", "2.5/s", "2.5"},
		{[]string{"produce"}, "timestamp", "17", "17"},
		{[]string{"produce"}, "timestamp", "2023-11-14T22:13:20", "1700000000000"},
	} {
		command, _, err := root.Find(c.command)
		if err == nil {
			err = command.Flags().Set(c.flag, c.text)
		}
		if err != nil {
			t.Fatalf("%v --%s %s: got %v, want %s", c.command, c.flag, c.text, err, c.want)
		}
		if got := command.Flags().Lookup(c.flag).Value.String(); got != c.want {
			t.Errorf("%v --%s %s: got %s, want %s", c.command, c.flag, c.text, got, c.want)
		}
	}
}

func TestZeroIsNoDatetime(t *testing.T) {
	millrace("", "group", "reset-offsets", "g", "--all-topics", "--to-datetime", "0").
		wantError(t, cli.ExitUsage, "--to-earliest")
}
