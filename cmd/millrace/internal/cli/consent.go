package cli

import (
	"fmt"

	"github.com/spf13/cobra"
)

// AcceptUsage describes a flag that takes the code of admin.RequireConsent.
const AcceptUsage = "go on despite the risks for which a refusal or --dry-run has printed this `CODE`"

// AcceptFlag adds such a flag, named --accept.
func AcceptFlag(c *cobra.Command, code *string) {
	c.Flags().StringVar(code, "accept", "", AcceptUsage)
}

// PrintDryRun ends the text of a dry run. code is "" unless the real run needs it in flag.
func (s *Session) PrintDryRun(flag, code string) {
	if code != "" {
		fmt.Fprintf(s.Out, "to go on nevertheless, add %s %s\n", flag, code)
	}
	fmt.Fprintln(s.Out, "dry run: nothing was changed")
}
