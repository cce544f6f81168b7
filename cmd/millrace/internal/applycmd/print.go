package applycmd

import (
	"cmp"
	"fmt"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/apply"
)

func printPlan(s *cli.Session, plan *apply.Plan) {
	for _, ch := range plan.Changes {
		fmt.Fprintln(s.Out, ch.Line())
		if ch.DataLoss != "" {
			fmt.Fprintln(s.Out, "    DATA LOSS: "+ch.DataLoss)
		}
		if ch.Lockout != "" {
			fmt.Fprintln(s.Out, "    LOCKOUT: "+ch.Lockout)
		}
		if ch.Widening != "" {
			fmt.Fprintln(s.Out, "    WIDENS ACCESS: "+ch.Widening)
		}
		for _, warning := range ch.Warnings {
			fmt.Fprintln(s.Out, "    warning: "+warning)
		}
	}
	for _, kept := range plan.Kept {
		fmt.Fprintf(s.Out, "  %v is no longer declared by %s, and is kept: %s\n", kept.ID, kept.Owner, kept.Reason)
	}
	for _, id := range plan.OtherCredentials {
		fmt.Fprintf(s.Out, "  %v is not declared, and is kept: a user's credentials are pruned only together\n", id)
	}
	for _, id := range plan.MissingSecrets {
		s.Note("not compared, because its secret is not available: %v", id)
	}
	if plan.Unowned > 0 {
		s.Note("not created by the files, and never pruned without --adopt: %s", human.Count(plan.Unowned, "item"))
	}
	if plan.Adopted > 0 {
		s.Note("to be adopted: %s", human.Count(plan.Adopted, "item"))
	}
}

// printResult reports how a run has ended. Execute prints failure.
func printResult(s *cli.Session, plan *apply.Plan, dry bool, failure error) error {
	if s.JSON {
		return s.PrintJSON(struct {
			*apply.Plan
			DryRun  bool `json:"dryRun"`
			Matches bool `json:"matches"`
		}{plan, dry, failure == nil && len(reservations(plan)) == 0})
	}
	for _, superseded := range plan.Superseded { // not in printPlan, since the changes can add some
		fmt.Fprintf(s.Out, "! %v\n", superseded)
	}
	sent := 0
	for _, ch := range plan.Changes {
		if ch.Sent {
			sent++
		}
	}
	if failure != nil {
		if sent > 0 {
			s.Note("sent %d of %s", sent, human.Count(len(plan.Changes), "change"))
		}
		return nil
	}
	if len(plan.Unverified) > 0 {
		s.Note("cannot be read back, and compared only with what was last applied: %s; --reset-secrets sets all again",
			human.Count(len(plan.Unverified), "secret"))
	}
	done := "no changes"
	if len(plan.Changes) > 0 {
		done = "applied " + human.Count(len(plan.Changes), "change")
	}
	_, err := fmt.Fprintf(s.Out, "%s; %s\n", done, verdict(plan))
	return err
}

// verdict claims a match only if nothing remains, and everything was compared.
func verdict(plan *apply.Plan) string {
	return cmp.Or(strings.Join(reservations(plan), "; "), "the cluster matches the files")
}

// reservations returns the reasons not to claim a match.
func reservations(plan *apply.Plan) (limits []string) {
	if n := len(plan.Remaining()) + len(plan.OtherCredentials); n > 0 {
		limits = append(limits, "the cluster keeps "+human.Count(n, "item")+" listed above")
	}
	if n := len(plan.Superseded); n > 0 {
		limits = append(limits, "the latest version differs in "+human.Count(n, "subject"))
	}
	if n := len(plan.MissingSecrets) + len(plan.Unverified); n > 0 {
		limits = append(limits, human.Count(n, "secret")+" could not be compared")
	}
	for _, skipped := range plan.Skipped {
		if skipped.Unreadable {
			limits = append(limits, human.OneLine(skipped.Path)+" could not be read")
		}
	}
	return limits
}
