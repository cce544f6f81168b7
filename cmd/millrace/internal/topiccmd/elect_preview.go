package topiccmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// stopAdvice states the limit of an unclean election: it cannot stop a broker that does not hear of it.
const stopAdvice = "stop %s: an excluded broker that is only cut off keeps acknowledging " +
	"records, which are later set aside"

// election is the result of `topic elect-leaders`.
type election struct {
	Elected []admin.ElectedLeader `json:"elected"`
	// StopFirst are the brokers that an unclean election excludes. StopUnknown is why they could not be determined.
	StopFirst   []int32 `json:"stopFirst,omitempty"`
	StopUnknown string  `json:"stopUnknown,omitempty"`
	DryRun      bool    `json:"dryRun,omitempty"`
	// Offline are the selected partitions without a leader, in a dry run.
	Offline []adminapi.Verdict `json:"offline,omitempty"`
}

func excludedBrokers(verdicts []adminapi.Verdict) (all []int32) {
	for _, v := range verdicts {
		all = append(all, v.Excluded...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// warn names the brokers that an unclean election in the given topics excludes.
func (e *election) warn(ctx context.Context, s *cli.Session, k admin.Client, topics map[string][]int32) {
	all, err := k.Verdicts(ctx, adminapi.VerdictRequest{Topics: topics})
	e.StopFirst = excludedBrokers(all.Verdicts)
	switch {
	case err != nil:
		e.StopUnknown = err.Error()
		s.WarnOfLoss(stopAdvice+" (cannot name them: %s)", "the unreachable brokers", e.StopUnknown)
	case len(e.StopFirst) > 0:
		s.WarnOfLoss(stopAdvice, human.Brokers(e.StopFirst))
	}
}

func (e *election) dryRun(ctx context.Context, s *cli.Session, k admin.Client, args []string) (err error) {
	if e.Offline, err = k.SelectedVerdicts(ctx, args); err != nil {
		return err
	}
	e.Elected, e.StopFirst = []admin.ElectedLeader{}, excludedBrokers(e.Offline)
	return s.Print(e, func() error {
		for _, v := range e.Offline {
			cli.Printf(s.Out, "%s: %s\n", strings.Join(v.Partitions, ", "), v.Cause)
		}
		if len(e.Offline) == 0 {
			fmt.Fprintln(s.Out, "every selected partition has a leader")
		}
		if len(e.StopFirst) > 0 {
			fmt.Fprintf(s.Out, stopAdvice+"\n", human.Brokers(e.StopFirst))
		}
		fmt.Fprintln(s.Out, "dry run: nothing was changed")
		return nil
	})
}

// checkNotWaiting returns an error if a selected partition needs no election, but still waits for a broker.
func checkNotWaiting(ctx context.Context, k admin.Client, args []string) error {
	topics, _ := admin.ParseTopics(args)                                 // the command has validated them
	found, _ := k.Verdicts(ctx, adminapi.VerdictRequest{Topics: topics}) // older releases have no verdicts
	for _, v := range found.Verdicts {
		if len(v.WaitsFor) > 0 && len(v.Excluded) == 0 {
			message := fmt.Sprintf("an election cannot resume %s: %s", strings.Join(v.Partitions, ", "), v.Cause)
			return &cli.Failure{Exit: cli.ExitRefused, Message: message, Hint: v.Action}
		}
	}
	return nil
}
