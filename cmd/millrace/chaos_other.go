//go:build !unix

package main

import (
	"runtime"

	"github.com/spf13/cobra"
)

// chaosCommand refuses: stopping and continuing processes needs the signals of Unix.
func (s *session) chaosCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "chaos",
		Short: "Inject faults into real broker processes (not on " + runtime.GOOS + ")",
		RunE: func(*cobra.Command, []string) error {
			return &failure{exit: exitFailed, message: "chaos requires Unix signals, which " + runtime.GOOS + " lacks",
				hint: "`millrace sim` injects faults into simulated clusters on every platform"}
		},
	}
}
