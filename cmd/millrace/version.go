package main

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"millrace/internal/release"
)

//go:embed licences.txt
var licences string

func (s *session) versionCommand() *cobra.Command {
	var licensed bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version and the commit that this binary was built from",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if licensed {
				return s.printLicences()
			}
			return s.printVersion()
		},
	}
	c.Flags().BoolVar(&licensed, "licences", false, "print the licences of the modules in this binary")
	return c
}

func (s *session) printLicences() error {
	if s.json {
		return s.printJSON(map[string]string{"licences": licences})
	}
	_, err := fmt.Fprint(s.out, licences)
	return err
}

// versionFlag adds --version, which does what the command version does.
func (s *session) versionFlag(root *cobra.Command) {
	wanted := root.Flags().Bool("version", false, "print the version, like the version command")
	help := root.RunE
	root.RunE = func(c *cobra.Command, args []string) error {
		if *wanted && len(args) == 0 {
			return s.printVersion()
		}
		return help(c, args)
	}
}

func (s *session) printVersion() error {
	v := release.ReadBuild()
	if s.json {
		return s.printJSON(v)
	}
	changed := ""
	if v.Modified {
		changed = " with changes"
	}
	_, err := fmt.Fprintf(s.out, "millrace %s, commit %s%s, %s, %s\n", v.Version, v.Commit, changed, v.Go, v.Platform)
	return err
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
