package applycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/apply"
	"millrace/internal/system/ctxtime"
)

// options are the flags of `millrace apply`.
type options struct {
	apply.Options
	brokers int
}

// Command returns `millrace apply`.
func Command(s *cli.Session) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:        "apply FILE...",
		SuggestFor: []string{"diff", "plan", "sync"},
		Short:      "Make the cluster match YAML files",
		Long: "Make the cluster match YAML files with topics, configs, namespaces, ACLs, quotas, users and schemas. " +
			"FILE may be a directory, or - for standard input. The command prints the differences, changes them, " +
			"and reads the result back. It is safe to repeat.\n\n" +
			"Nothing is deleted without --prune. What a file no longer declares is listed until it is gone or released. " +
			"A change that removes records, can lock you out, or widens access by removing ACLs needs its own flag, " +
			"which --yes does not replace. With --dry-run the exit code is 9 if the cluster differs. " +
			"See docs/apply.md.",
		Example: "  millrace apply cluster.yaml --dry-run\n  millrace apply cluster.yaml\n  millrace apply teams/ --prune --allow-data-loss old-orders",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			for _, pattern := range o.AllowDataLoss {
				if _, err := path.Match(pattern, ""); err != nil {
					return cli.Usage(c, fmt.Errorf("--allow-data-loss %s: %w", pattern, err))
				}
			}
			if o.Prune && o.Release {
				return cli.Usage(c, errors.New("--prune deletes what --release keeps; give one of them"))
			}
			return run(c.Context(), s, args, o)
		},
	}
	f := c.Flags()
	f.BoolVar(&o.DryRun, "dry-run", false, "print the differences and write nothing; exit code 9 if there are any")
	f.BoolVar(&o.Prune, "prune", false, "delete what a file has created or adopted, and no longer declares")
	f.BoolVar(&o.Adopt, "adopt", false, "make each file the owner of all that it declares, even if that existed before or has another owner; "+
		"with --prune, also of all that it no longer declares")
	f.BoolVar(&o.Release, "release", false, "leave what a file no longer declares in the cluster, and stop owning and listing it")
	f.StringSliceVar(&o.AllowDataLoss, "allow-data-loss", nil, "allow changes that remove records of these `TOPICS`; * is a wildcard, and broker:default means the cluster's defaults")
	cli.LockoutFlag(c, &o.AllowLockout)
	cli.WideningFlag(c, &o.AllowWidening)
	f.BoolVar(&o.ResetSecrets, "reset-secrets", false, "set passwords and sensitive configs even if they are those that were last applied")
	f.IntVar(&o.brokers, "wait-for-brokers", 0, "first wait, without a time limit, until `N` brokers are up")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	s.RegistryFlag(c)
	s.Destroys(c, cli.Ask("Make these changes"))
	return c
}

// connect returns a cluster whose connection the caller closes. --timeout limits each request, not the whole command.
func connect(ctx context.Context, s *cli.Session) (*apply.Cluster, error) {
	if s.Timeout <= 0 {
		return nil, cli.UsageError{Err: errors.New("--timeout must be positive"), Command: "millrace apply"}
	}
	client, err := s.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &apply.Cluster{Admin: admin.NewClient(client, s.Timeout), Caller: s.Caller(ctx), Timeout: s.Timeout}, nil
}

// awaitBrokers waits through all errors, since the brokers' names and users may not exist yet. It prints each new one.
func awaitBrokers(ctx context.Context, s *cli.Session, wanted int) error {
	if err := s.Resolve(); err != nil {
		return err
	}
	for last := ""; ; {
		err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
			q := kmsg.NewPtrMetadataRequest()
			q.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics
			a, err := q.RequestWith(ctx, k.Kafka)
			if err == nil && len(a.Brokers) < wanted {
				err = fmt.Errorf("the cluster has %s", human.Count(len(a.Brokers), "broker"))
			}
			return err
		})
		if err == nil {
			return nil
		}
		if err.Error() != last {
			last = err.Error()
			s.Note("waiting for %s: %s", human.Count(wanted, "broker"), last)
		}
		if err := ctxtime.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

const largePlan = 50_000

func run(ctx context.Context, s *cli.Session, paths []string, o options) error {
	load := apply.Load
	if o.DryRun {
		load = apply.LoadForDryRun
	}
	spec, err := load(paths, s.In)
	if err != nil {
		return err
	}
	for _, skipped := range spec.Skipped {
		s.Note("skipped %v", skipped)
	}
	if o.brokers > 0 {
		quiet := cli.NewSession(s.Streams) // Do would ask the pending question of s
		quiet.Connection, quiet.Timeout, quiet.JSON = s.Connection, s.Timeout, s.JSON
		if err := awaitBrokers(ctx, quiet, o.brokers); err != nil {
			return err
		}
	}
	cluster, err := connect(ctx, s)
	if err != nil {
		return err
	}
	defer cluster.Admin.Kafka.Close()
	registry := &remoteRegistry{session: s}
	defer registry.close()
	cluster.Registry = registry
	if spec.HasSchemas() {
		if err := registry.connect(ctx); err != nil {
			return err
		}
	}
	plan, err := cluster.Plan(ctx, spec, o.Options)
	if err != nil {
		return err
	}
	if plan.Size() > largePlan { // reading back holds a second plan, and garbage would double the memory of both
		defer debug.SetGCPercent(debug.SetGCPercent(25))
	}
	if !s.JSON {
		printPlan(s, plan)
	}
	if o.DryRun {
		err = drift(plan)
	} else {
		err = confirmAndApply(ctx, s, cluster, plan)
	}
	return cmp.Or(printResult(s, plan, o.DryRun, err), err)
}

func drift(plan *apply.Plan) error {
	if len(plan.Changes)+plan.Unresolved() == 0 {
		return nil
	}
	f := &cli.Failure{Exit: cli.ExitDrift, Message: "the cluster differs from the files: " + human.Count(len(plan.Changes), "change")}
	if n := plan.Unresolved(); n > 0 {
		f.Message += ", and " + human.Count(n, "difference") + " that this command would leave"
	}
	if missing, ok := errors.AsType[*admin.Error](plan.MissingConsent()); ok {
		f.Hint = missing.Hint
	}
	return f
}

func confirmAndApply(ctx context.Context, s *cli.Session, cluster *apply.Cluster, plan *apply.Plan) error {
	if err := plan.MissingConsent(); err != nil {
		return err
	}
	if len(plan.Changes)+plan.Adopted+plan.Released > 0 {
		if err := s.Confirm(ctx, fmt.Sprintf("cluster %s at %s", plan.Cluster, s.Brokers[0])); err != nil {
			return err
		}
	}
	return cluster.Apply(ctx, plan)
}
