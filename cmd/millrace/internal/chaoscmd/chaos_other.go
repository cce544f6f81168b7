//go:build !unix

package chaoscmd

import (
	"runtime"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
)

// Command returns a command that fails: pausing and resuming processes requires Unix signals.
func Command(*cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "chaos",
		Short:       "Inject faults into real broker processes (not on " + runtime.GOOS + ")",
		Annotations: cli.Changes(),
		RunE: func(*cobra.Command, []string) error {
			return &cli.Failure{Exit: cli.ExitFailed, Message: "chaos requires Unix signals, which " + runtime.GOOS + " lacks",
				Hint: "`millrace sim` injects faults into simulated clusters on every platform"}
		},
	}
}
