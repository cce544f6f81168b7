package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/remotecmd"
	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// recoveryTimeout is the default of --timeout for recovering partitions.
const recoveryTimeout = time.Minute

const offlinePoll = 500 * time.Millisecond

// Command returns `millrace recover`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "recover",
		Short: "Recover from quorum loss; may lose acknowledged records",
	}
	cli.Family(c)
	c.AddCommand(partitionsCommand(s), controllersCommand(s), divergedCommand(s), showCommand(s), copiesCommand(s),
		remotecmd.RestoreCommand(s, withBroker), remotecmd.RetentionCommand(s))
	return c
}

func partitionsCommand(s *cli.Session) *cobra.Command {
	var asked adminapi.RecoveryRequest
	var dry bool
	c := &cobra.Command{
		Use:   "partitions --lost BROKER,...",
		Short: "Recover partitions that have lost a majority of their replicas",
		Long: "Permanently declare the disks of brokers lost, and recover the partitions that lost a majority of their replicas with " +
			"them. Each partition resumes from the newest surviving records. Records that existed only on the lost disks are lost; " +
			"the command reports the offsets of each partition that may be affected. A partition that also lacks a broker " +
			"which is not declared lost keeps waiting for it.\n\n" +
			"Partitions that still have a quorum recover automatically, as do those with one of two replicas left in sync. If a broker can " +
			"return with its disk, start it instead. See docs/recovering.md.",
		Example: "  millrace recover partitions --lost 2,3 --dry-run\n  millrace recover partitions --lost 2,3",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if len(asked.Lost) == 0 && !dry {
				return cli.Usage(c, errors.New("specify the permanently lost brokers with --lost; --dry-run alone lists the partitions without a quorum"))
			}
			asked.Do, asked.Offsets, asked.Verify = !dry, true, true
			if !c.Flags().Changed("timeout") { // all commands share one variable, which holds the default registered last
				s.Timeout = recoveryTimeout
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return recoverPartitions(ctx, s, k, asked) })
		},
	}
	s.ClientFlags(c)
	c.Flags().DurationVar(&s.Timeout, "timeout", recoveryTimeout,
		"how long to wait for leaders; up to a third is for verifying segments")
	c.Flags().Int32SliceVar(&asked.Lost, "lost", nil, "brokers whose disks are lost, comma separated")
	c.Flags().BoolVar(&dry, "dry-run", false, "only report what would be lost")
	s.Destroys(c, cli.Ask("Declare the disks of %s lost permanently, with the records that only they have", "lost"))
	return c
}

func recoverPartitions(ctx context.Context, s *cli.Session, k admin.Client, asked adminapi.RecoveryRequest) error {
	for _, id := range asked.Lost {
		if !asked.Do {
			break
		}
		if err := k.AwaitFenced(ctx, id, s.Note); err != nil {
			return err
		}
	}
	atRisk, err := offlineBefore(ctx, k, asked)
	if err != nil {
		return err
	}
	result := recoveryReport{AtRisk: atRisk}
	result.addVerdicts(ctx, k, asked.Lost)
	report, err := k.Recover(ctx, asked)
	if err != nil {
		return err
	}
	if report.Refusal != "" {
		return &cli.Failure{Exit: cli.ExitRefused, Message: report.Refusal}
	}
	waiting, hint := 0, "`millrace move list` shows their progress"
	for _, at := range report.Shards {
		waiting += at.Waiting
		if len(at.WaitsFor) > 0 {
			hint = "start the brokers that they wait for; add one to --lost only if its disk is gone for good"
		}
	}
	result.RecoveryResult = report
	var failure error
	if asked.Do && waiting > 0 {
		failure = &cli.Failure{Exit: cli.ExitTimeout, Message: fmt.Sprintf("%d partitions have no leader yet", waiting), Hint: hint}
	} else {
		result.Offline, failure = otherOffline(ctx, k, report, asked.Do)
		result.checked = failure == nil
	}
	if asked.Do && len(result.Offline) > 0 {
		failure = &cli.Failure{
			Exit: cli.ExitTimeout, Message: "some partitions still have no leader",
			Hint: "`millrace move explain TOPIC PARTITION` shows what they wait for",
		}
	}
	// The report is printed even after a failure, because a second run cannot tell the lost offsets.
	if !s.JSON {
		printRecovery(s, result, asked)
	} else if err := s.PrintJSON(result); err != nil {
		return err
	}
	return failure
}

// offlineBefore returns the partitions that may be waiting for the lost brokers, although they have a quorum.
func offlineBefore(ctx context.Context, k admin.Client, asked adminapi.RecoveryRequest) ([]health.Problem, error) {
	if len(asked.Lost) == 0 {
		return nil, nil
	}
	preview, err := k.Recover(ctx, adminapi.RecoveryRequest{Lost: asked.Lost})
	if err != nil {
		return nil, err
	}
	if preview.Refusal != "" {
		return nil, &cli.Failure{Exit: cli.ExitRefused, Message: preview.Refusal}
	}
	return k.OtherOffline(ctx, preview)
}

// otherOffline returns the partitions that lack a leader and are not in the report. With wait, they get until the
// timeout to resume, and those that turn out to be lost meanwhile are added to the report instead.
func otherOffline(ctx context.Context, k admin.Client, report *adminapi.RecoveryResult, wait bool) ([]health.Problem, error) {
	offline, err := k.OtherOffline(ctx, report)
	for wait && len(offline) > 0 && ctxtime.Sleep(ctx, offlinePoll) == nil {
		if preview, err := k.Recover(ctx, adminapi.RecoveryRequest{}); err == nil {
			addLost(report, preview)
		}
		if current, err := k.OtherOffline(ctx, report); err == nil {
			offline = current
		}
	}
	return offline, err
}

// addLost adds the partitions of a later preview that have no replica left, unless the report names them already.
func addLost(report, preview *adminapi.RecoveryResult) {
	named := map[string]bool{}
	for _, at := range report.Shards {
		for _, name := range at.Partitions {
			named[name] = true
		}
	}
	for _, at := range preview.Shards {
		at.Partitions = slices.DeleteFunc(at.Partitions, func(name string) bool { return named[name] })
		if at.Best < 0 && len(at.WaitsFor) == 0 && len(at.Partitions) > 0 {
			report.Shards = append(report.Shards, at)
		}
	}
}

// recoveryReport is the output of `recover partitions`.
type recoveryReport struct {
	*adminapi.RecoveryResult
	// Offline are the partitions that lack a leader although they have a quorum. They are unknown unless checked is set.
	Offline []health.Problem `json:"offline,omitempty"`
	checked bool
	// AtRisk were offline in that way before the disks were declared lost, which lets them resume from an older copy.
	AtRisk []health.Problem `json:"atRisk,omitempty"`
	// Unproven keep their quorum without the lost disks, but may lose records with them.
	Unproven []adminapi.Verdict `json:"unproven,omitempty"`
}

// addVerdicts adds what the lost disks mean for partitions with a quorum.
func (r *recoveryReport) addVerdicts(ctx context.Context, k admin.Client, lost []int32) {
	if len(lost) == 0 {
		return
	}
	found, err := k.Verdicts(ctx, adminapi.VerdictRequest{Lost: lost})
	if err == nil && !found.AfterRecovery {
		r.AtRisk = nil // no reassignment was lost
	}
	for _, v := range found.Verdicts {
		if v.State == adminapi.StateUnproven {
			r.Unproven = append(r.Unproven, v)
		}
	}
}

func printRecovery(s *cli.Session, report recoveryReport, asked adminapi.RecoveryRequest) {
	if report.checked && len(report.Shards)+len(report.Offline)+len(report.AtRisk)+len(report.Unproven) == 0 {
		fmt.Fprintln(s.Out, "every partition has enough replicas")
	}
	for _, v := range report.Unproven {
		fmt.Fprintf(s.Out, "%s: records may be lost with these disks: %s\n", strings.Join(v.Partitions, ", "), v.Cause)
	}
	for _, p := range report.AtRisk {
		fmt.Fprintf(s.Out, "%s: if a metadata recovery has lost their reassignment, declaring the disks lost can resume them from an older copy\n"+
			"  newer records on surviving brokers are then set aside\n", fewPartitions(p.Examples, p.Partitions))
	}
	for _, p := range report.Offline {
		fmt.Fprintf(s.Out, "%s: %s; see `millrace move explain`\n", fewPartitions(p.Examples, p.Partitions), p.Message)
	}
	for _, at := range report.Shards {
		if len(at.WaitsFor) > 0 {
			fmt.Fprintf(s.Out, "%s: waiting for %s, down but not declared lost; nothing is given up\n",
				fewPartitions(at.Partitions, len(at.Partitions)), human.Brokers(at.WaitsFor))
			continue
		}
		missing := "replicas" // after a metadata recovery, brokers that are up may have dropped theirs
		if len(at.Missing) > 0 {
			missing = human.Brokers(at.Missing)
		}
		fmt.Fprintf(s.Out, "%s: %s lost\n", fewPartitions(at.Partitions, len(at.Partitions)), missing)
		switch {
		case at.Best < 0:
			fmt.Fprintln(s.Out, "  no surviving broker has records: once these disks are declared lost, delete the topic")
			fmt.Fprintln(s.Out, "  first save any set-aside copies with `millrace recover copies restore --to`")
		case at.Clean && at.Verified:
			fmt.Fprintf(s.Out, "  broker %d has all acknowledged records\n", at.Best)
		case at.Clean:
			fmt.Fprintf(s.Out, "  broker %d has all acknowledged records, unless some are corrupt\n", at.Best)
		default:
			fmt.Fprintf(s.Out, "  broker %d has the newest surviving records; possibly lost: %s\n", at.Best, at.Lost)
			printLosses(s, at)
		}
		printUnverified(s, at, asked.Do)
	}
	switch {
	case len(asked.Lost) == 0:
	case asked.Do:
		fmt.Fprintf(s.Out, "declared the disks of %s lost\n", human.Brokers(asked.Lost))
	default:
		fmt.Fprintf(s.Out, "nothing was changed; without --dry-run the disks of %s are permanently declared lost\n", human.Brokers(asked.Lost))
	}
}

// printUnverified says if a survivor may have corrupt records that the report omits, and how to find them.
func printUnverified(s *cli.Session, at adminapi.StrandedShard, recovered bool) {
	if at.Best < 0 || at.Verified {
		return
	}
	remedy := "try a longer --timeout, or that broker alone in --brokers"
	if recovered {
		remedy = "consume these partitions, and search its log for `records lost` and `segment is corrupt`"
	}
	fmt.Fprintf(s.Out, "  not verified: broker %d has not read all its segments, so any offset may be corrupt; %s\n",
		at.Best, remedy)
}

// printLosses prints the offsets that each partition of a shard may lose.
func printLosses(s *cli.Session, at adminapi.StrandedShard) {
	losses := at.Losses
	for i, loss := range losses[:min(len(losses), len(at.Partitions))] {
		for _, hole := range loss.Holes {
			fmt.Fprintf(s.Out, "  %s: offsets %d to %d are corrupt or missing on broker %d, and may be lost\n",
				at.Partitions[i], hole.Start, hole.End-1, at.Best)
		}
		if loss.From != nil {
			fmt.Fprintf(s.Out, "  %s: offsets from %d on may be lost\n", at.Partitions[i], *loss.From)
		}
	}
}

// fewPartitions lists the first few of total partitions, and counts the rest.
func fewPartitions(names []string, total int) string {
	const most = 5
	names = names[:min(len(names), most)]
	if more := total - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
