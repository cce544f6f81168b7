package configcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

func alterCommand(s *cli.Session) *cobra.Command {
	var set, remove, add, subtract []string
	var dry, allowUnknown bool
	var consent changecheck.Consent
	parse := func(args []string) (admin.ConfigResource, []admin.ConfigChange, error) {
		r, err := admin.ParseConfigResource(args)
		if err != nil {
			return r, nil, err
		}
		changes, err := configChanges(set, remove, add, subtract)
		if err != nil {
			return r, nil, cli.UsageError{Err: err, Command: "millrace config alter"}
		}
		for i := range changes {
			changes[i].AllowUnknown = allowUnknown
		}
		return r, changes, resolveUnits(changes)
	}
	c := &cobra.Command{
		Use:   "alter KIND [NAME]",
		Short: "Alter configs atomically",
		Long: "Alter configs atomically. Times may have a unit (ms, s, m, h, d, w), and so may sizes (KB, MB, GB, TB in powers of 1000; " +
			"KiB, MiB, GiB, TiB in powers of 1024).",
		Example: "  millrace config alter topic orders --set retention.ms=7d\n" +
			"  millrace config alter topic orders --set retention.bytes=10GB\n" +
			"  millrace config alter topic orders --append cleanup.policy=compact\n" +
			"  millrace config alter brokers --set log.retention.ms=86400000\n" +
			"  millrace config alter broker 1 --delete log.retention.ms",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			r, changes, err := parse(args)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return alter(ctx, s, k, r, changes, consent, dry)
			})
		},
	}
	f := c.Flags()
	f.StringArrayVar(&set, "set", nil, "`NAME=VALUE` to set; may be repeated")
	f.StringArrayVar(&remove, "delete", nil, "config `NAME` to reset to its default; may be repeated")
	f.StringArrayVar(&add, "append", nil, "`NAME=VALUE` to add to a list; may be repeated")
	f.StringArrayVar(&subtract, "subtract", nil, "`NAME=VALUE` to remove from a list; may be repeated")
	f.BoolVar(&dry, "dry-run", false, "validate the changes without applying them")
	f.BoolVar(&allowUnknown, "allow-unknown", false, "accept unknown broker configs, as for a plugin of Kafka")
	cli.LockoutFlag(c, &consent.Lockout)
	s.DestroysIf(c, cli.Changes(), "if the change can remove records, as a shorter retention does", func(c *cobra.Command, args []string) string {
		r, changes, err := parse(args)
		if err != nil {
			return "" // the command reports it
		}
		return removalQuestion(c.Context(), s, r, changes)
	})
	return c
}

// resolveUnits replaces values such as 7d with numbers.
func resolveUnits(changes []admin.ConfigChange) (err error) {
	for i, change := range changes {
		if change.Op != kmsg.IncrementalAlterConfigOpSet {
			continue
		}
		if changes[i].Value, err = cli.ConfigValue(change.Name, *change.Value); err != nil {
			return err
		}
	}
	return nil
}

// configChanges collects the changes from the flags.
func configChanges(set, remove, add, subtract []string) ([]admin.ConfigChange, error) {
	var changes []admin.ConfigChange
	for _, group := range []struct {
		flag, operation string
		op              kmsg.IncrementalAlterConfigOp
		list            []string
	}{
		{"set", "set", kmsg.IncrementalAlterConfigOpSet, set},
		{"append", "append", kmsg.IncrementalAlterConfigOpAppend, add},
		{"subtract", "subtract", kmsg.IncrementalAlterConfigOpSubtract, subtract},
	} {
		for _, text := range group.list {
			name, value, ok := strings.Cut(text, "=")
			if !ok || strings.TrimSpace(name) == "" {
				return nil, fmt.Errorf("--%s %s: not NAME=VALUE", group.flag, text)
			}
			changes = append(changes, admin.ConfigChange{Name: strings.TrimSpace(name), Operation: group.operation, Value: &value, Op: group.op})
		}
	}
	for _, name := range remove {
		changes = append(changes, admin.ConfigChange{Name: name, Operation: "delete", Value: nil, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	if len(changes) == 0 {
		return nil, errors.New("nothing to change: specify --set, --delete, --append or --subtract")
	}
	return changes, nil
}

func alter(
	ctx context.Context, s *cli.Session, k admin.Client, r admin.ConfigResource, changes []admin.ConfigChange,
	consent changecheck.Consent, dry bool,
) error {
	warnings, err := s.Checker(ctx, k).Approve(ctx, consent.OrDryRun(dry), changecheck.ConfigChanges(r, changes)...)
	if err != nil {
		return err
	}
	if err := k.AlterConfigs(ctx, r, changes, dry); err != nil {
		return err
	}
	result := map[string]any{"kind": r.ConfigKind.Name, "name": r.Name, "changes": changes, "dryRun": dry}
	if hold := k.HoldWarning(ctx, r, changes); hold != "" {
		result["warning"], warnings = hold, append(warnings, hold)
	}
	done := "changed"
	if dry {
		done = "would change"
	}
	return s.PrintWarned(result, warnings, func() error {
		_, err := fmt.Fprintf(s.Out, "%s %s of %v\n", done, human.Count(len(changes), "config"), r)
		return err
	})
}

// removalQuestion returns the question about the changes that can remove records, or "" if there are none.
func removalQuestion(ctx context.Context, s *cli.Session, r admin.ConfigResource, changes []admin.ConfigChange) string {
	checked := changecheck.ConfigChanges(r, changes)
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		return s.Checker(ctx, k).Check(ctx, checked...)
	})
	var removals []string
	extent := ""
	for _, ch := range checked {
		ch := ch.(*changecheck.Config)
		if ch.Extent != "" {
			extent = " (" + ch.Extent + ")"
		}
		if ch.Loss != nil {
			removals = append(removals, fmt.Sprintf("%s from %s to %s", ch.ID.Key, ch.Loss.Before, ch.Loss.After))
		} else if err != nil && ch.ID.Removal().Possible() { // the command itself may still reach the cluster
			removals = append(removals, ch.ID.Key)
		}
	}
	if len(removals) == 0 {
		return ""
	}
	return fmt.Sprintf("Change %s for %v, which can remove records%s", strings.Join(removals, ", and "), r, extent)
}
