package namespacecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func usageCommand(s *cli.Session) *cobra.Command {
	var period time.Duration
	c := &cobra.Command{
		Use:        "usage [PREFIX]",
		SuggestFor: []string{"describe", "show", "status", "unused"},
		Short:      "Show the size and last use of namespaces and topics, and your own quotas",
		Long: "Show each namespace's size against its budget, each topic's size and the days (UTC) of its last write " +
			"and last read, the queues and tables that hold back its records, and your own quotas. Sizes include " +
			"replicas. It shows the topics that you may describe, and their namespaces.\n\n" +
			"The days are recorded while the cluster has a namespace. A topic's use before that is unknown, and " +
			"--unused never counts that time.",
		Example:     "  millrace namespace usage\n  millrace namespace usage shop. --unused 30d",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("unused") && period <= 0 {
				return cli.Usage(c, errors.New("--unused needs a positive duration, such as 30d"))
			}
			prefix := strings.Join(args, "")
			if len(args) > 0 && prefix == "" {
				return cli.Usage(c, errors.New("the prefix is empty; omit it for all namespaces"))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.NamespaceUsage(ctx, prefix)
				if err != nil {
					return err
				}
				if period > 0 {
					return printUnused(s, r, period)
				}
				return s.Print(r, func() error { return printUsage(s, r) })
			})
		},
	}
	c.Flags().DurationVar(&period, "unused", 0, "list only the topics that were not used for so long, such as 30d")
	return c
}

func printUnused(s *cli.Session, r *adminapi.NamespaceUsageReport, period time.Duration) error {
	found, err := admin.Unused(r, period)
	if err != nil {
		return err
	}
	return s.Print(found, func() error {
		err := topicList.Print(s, found.Unused)
		if caveat := found.Caveat(); caveat != "" {
			s.Note("%s", caveat)
		}
		return err
	})
}

var topicList = cli.List[adminapi.NamespaceTopic]{
	Empty:   "no topic is known to be unused for so long",
	Columns: []string{"TOPIC", "NAMESPACE", "OWNER", "PARTITIONS", "SIZE", "LAST WRITE", "LAST READ", "COUNTED SINCE"},
	Row: func(t *adminapi.NamespaceTopic) []any {
		since := "-"
		if !t.CountedSince.IsZero() {
			since = t.CountedSince.Format(time.DateOnly)
		}
		return []any{
			t.Topic, human.OrDash(t.Namespace), human.OrDash(t.Owner), t.Partitions, formatSize(t.StoredSize),
			t.LastWrite, t.LastRead, since,
		}
	},
}

var usageList = cli.List[adminapi.NamespaceUsage]{
	Empty:   "no namespaces that you may see; the days of last use are recorded while the cluster has one",
	Columns: []string{"NAMESPACE", "OWNER", "SIZE", "BUDGET", "USED", "PARTITIONS", "TOPIC LIMITS", ""},
	Row: func(u *adminapi.NamespaceUsage) []any {
		n := u.Namespace
		budget, used, partitions := "-", "-", fmt.Sprint(u.Partitions)
		if n.MaxBytes > 0 {
			budget, used = human.Bytes(n.MaxBytes), fmt.Sprintf("%d%%", admin.BudgetPercent(u))
		}
		if n.MaxPartitions > 0 {
			partitions += fmt.Sprint(" of ", n.MaxPartitions)
		}
		return []any{
			n.Prefix, n.Owner, formatSize(u.StoredSize), budget, used, partitions,
			human.OrDash(admin.DescribeTopicLimits(n)), budgetRemark(&u.NamespaceStatus),
		}
	},
}

func formatSize(s adminapi.StoredSize) string {
	switch {
	case !s.BytesIncomplete:
		return human.Bytes(s.Bytes)
	case s.Bytes > 0:
		return "at least " + human.Bytes(s.Bytes)
	}
	return "unknown"
}

func printUsage(s *cli.Session, r *adminapi.NamespaceUsageReport) error {
	if r.Unconfirmed {
		s.Note("warning: %s", admin.UnconfirmedUsage)
	}
	if err := usageList.Print(s, r.Namespaces); err != nil {
		return err
	}
	for _, u := range r.Namespaces {
		if u.DeletedBytes > 0 {
			cli.Printf(s.Out, "%s\n", admin.DescribeDeletedBytes(&u))
		}
		printViolations(s, &u.NamespaceStatus)
	}
	if len(r.Topics) > 0 {
		if len(r.Namespaces) > 0 {
			fmt.Fprintln(s.Out)
		}
		if err := topicList.Print(s, r.Topics); err != nil {
			return err
		}
	}
	if len(r.Holders) > 0 {
		fmt.Fprintln(s.Out, "\nbeyond retention, with replicas:")
	}
	for _, h := range r.Holders {
		cli.Printf(s.Out, "  %s\n", h.String())
	}
	if len(r.Quotas) == 0 {
		return nil
	}
	_, err := cli.Printf(s.Out, "\nyour quotas, on each broker: %s\n", admin.DescribeOwnQuotas(r.Quotas))
	return err
}
