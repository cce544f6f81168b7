package main

import (
	_ "embed"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/internal/release"
)

// versionInfo is what the build left in the binary.
type versionInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Modified bool   `json:"modified"` // the tree had changes that are not in the commit
	Time     string `json:"time,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// readVersion reads the build information; a build outside a git tree has no commit.
func readVersion() versionInfo {
	v := versionInfo{Version: release.Version, Commit: "unknown", Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	for _, set := range info.Settings {
		switch set.Key {
		case "vcs.revision":
			v.Commit = set.Value
		case "vcs.modified":
			v.Modified = set.Value == "true"
		case "vcs.time":
			v.Time = set.Value
		}
	}
	return v
}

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
	v := readVersion()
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
