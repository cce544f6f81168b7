package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/level"
)

// clusterLevel is which formats and abilities a cluster uses, and which its brokers know.
type clusterLevel struct {
	Current int16 `json:"current"`
	// Possible is the highest level that all brokers know; one that cannot be asked is taken for an old one.
	Possible int16          `json:"possible"`
	Programs []programLevel `json:"programs"`
	// Waiting lists what the cluster gets when the upgrade is finished.
	Waiting []string `json:"waiting"`
}

// programLevel is the newest level that the program of a broker knows; 0 when the broker cannot be asked.
type programLevel struct {
	Broker int32 `json:"broker"`
	Knows  int16 `json:"knows"`
}

func (s *session) clusterUpgradeCommand() *cobra.Command {
	var finish bool
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Show feature levels, and with --finish finalize a rolling upgrade",
		Long: "Show the cluster's feature level, and the highest level that each broker supports.\n\n" +
			"To upgrade, do a rolling restart with the new release. No new format is written until --finish, so until then every " +
			"broker can be rolled back. Afterwards the old release refuses the data directories. See docs/upgrading.md.",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.cluster(c.Context(), func(ctx context.Context, k groupClient, d *describedCluster) error {
				if d.Level == nil {
					return &failure{exit: exitRefused, message: "the brokers run a release without feature levels", hint: "do a rolling restart with this release first"}
				}
				if finish && d.Level.Current < int16(level.Newest) {
					if err := k.finishUpgrade(ctx); err != nil {
						return err
					}
					d.Level.Current, d.Level.Waiting = int16(level.Newest), []string{}
				}
				return s.print(d.Level, func() error { return s.printUpgrade(d) })
			})
		},
	}
	c.Flags().BoolVar(&finish, "finish", false, "raise the cluster's feature level; the old release can then no longer open the data directories")
	return c
}

// finishUpgrade raises the level. The brokers refuse as long as one of them runs a program that does not know it.
func (k groupClient) finishUpgrade(ctx context.Context) error {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.TimeoutMillis = int32(k.timeout.Milliseconds())
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = level.Feature, int16(level.Newest), 1
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	a, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return fmt.Errorf("finishing the upgrade: %w", err)
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		f := &failure{exit: exitRefused, message: "the upgrade cannot be finished: " + err.Error(), hint: "see `millrace cluster upgrade`"}
		if a.ErrorMessage != nil {
			f.message = "the upgrade cannot be finished: " + *a.ErrorMessage
		}
		return f
	}
	return nil
}

// askLevel asks all brokers which levels their programs know; nil when none knows any.
func (k groupClient) askLevel(ctx context.Context, brokers []describedBroker) (*clusterLevel, error) {
	l := &clusterLevel{Possible: int16(level.Newest), Programs: []programLevel{}, Waiting: []string{}}
	for _, b := range brokers {
		p := programLevel{Broker: b.ID}
		if !b.Fenced {
			q := kmsg.NewPtrApiVersionsRequest()
			q.ClientSoftwareName, q.ClientSoftwareVersion = "millrace", "1"
			a, err := k.client.Broker(int(b.ID)).Request(ctx, q)
			if ctx.Err() != nil {
				return nil, fmt.Errorf("requesting the feature level of broker %d: %w", b.ID, ctx.Err())
			}
			if err == nil {
				p.Knows = l.note(a.(*kmsg.ApiVersionsResponse))
			}
		}
		l.Programs = append(l.Programs, p)
		l.Possible = min(l.Possible, max(p.Knows, int16(level.One)))
	}
	if l.Current == 0 {
		return nil, nil
	}
	l.Waiting = append(l.Waiting, level.Waiting(level.Level(l.Current))...)
	return l, nil
}

// note takes the cluster's level from what a broker answers, and returns the one that its program knows.
func (l *clusterLevel) note(a *kmsg.ApiVersionsResponse) int16 {
	for _, f := range a.FinalizedFeatures {
		if f.Name == level.Feature {
			l.Current = max(l.Current, f.MaxVersionLevel)
		}
	}
	for _, f := range a.SupportedFeatures {
		if f.Name == level.Feature {
			return f.MaxVersion
		}
	}
	return int16(level.One)
}

// printLevel says in which state the upgrade is, unless it is finished.
func printLevel(out io.Writer, l *clusterLevel) {
	if l == nil || len(l.Waiting) == 0 {
		return
	}
	fmt.Fprintf(out, "feature level %d of %d: these features require `%s`\n", l.Current, level.Newest, level.Finish)
	for _, what := range l.Waiting {
		fmt.Fprintln(out, "  "+what)
	}
}

func (s *session) printUpgrade(d *describedCluster) error {
	l := d.Level
	fmt.Fprintf(s.out, "cluster %s uses feature level %d; this release supports up to %d\n", d.ID, l.Current, level.Newest)
	w := s.subtable("BROKER", "ADDRESS", "KNOWS LEVEL", "")
	for i, p := range l.Programs {
		knows, what := fmt.Sprint(p.Knows), ""
		switch {
		case p.Knows == 0:
			knows, what = "unknown", "unreachable: start it, or remove it if it is permanently gone"
		case p.Knows < int16(level.Newest):
			what = "restart it with this release"
		}
		w.row(p.Broker, fmt.Sprintf("%s:%d", d.Brokers[i].Host, d.Brokers[i].Port), knows, what)
	}
	if err := w.flush(); err != nil {
		return err
	}
	printLevel(s.out, l)
	return nil
}
