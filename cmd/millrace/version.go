package main

import (
	_ "embed"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/release"
)

//go:embed licences.txt
var licences string

func versionCommand(s *cli.Session) *cobra.Command {
	var licensed bool
	c := &cobra.Command{
		Use:         "version",
		Short:       "Print the version and the commit that this binary was built from",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(*cobra.Command, []string) error {
			if licensed {
				return printLicences(s)
			}
			return printVersion(s)
		},
	}
	c.Flags().BoolVar(&licensed, "licences", false, "print the licences of the modules in this binary")
	return c
}

func printLicences(s *cli.Session) error {
	if s.JSON {
		return s.PrintJSON(map[string]string{"licences": licences})
	}
	_, err := fmt.Fprint(s.Out, licences)
	return err
}

// versionFlag adds --version, which does what the command version does.
func versionFlag(s *cli.Session, root *cobra.Command) {
	wanted := root.Flags().Bool("version", false, "print the version, like the version command")
	help := root.RunE
	root.RunE = func(c *cobra.Command, args []string) error {
		if *wanted && len(args) == 0 {
			return printVersion(s)
		}
		return help(c, args)
	}
}

func printVersion(s *cli.Session) error {
	v := release.ReadBuild()
	if s.JSON {
		return s.PrintJSON(v)
	}
	changed := ""
	if v.Modified {
		changed = " with changes"
	}
	_, err := fmt.Fprintf(s.Out, "millrace %s, commit %s%s, %s, %s\n", v.Version, v.Commit, changed, v.Go, v.Platform)
	return err
}
