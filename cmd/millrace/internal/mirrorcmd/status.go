package mirrorcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func statusCommand(s *cli.Session) *cobra.Command {
	var wait bool
	c := &cobra.Command{
		Use:         "status [NAME]",
		Aliases:     []string{"list"},
		Short:       "Show lag, progress, and why a topic is paused",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			mirrors := []adminapi.MirrorStatus{}
			err := s.Poll(c, wait, func(ctx context.Context, k admin.Client) (bool, error) {
				r, err := k.Mirror(ctx, adminapi.MirrorQuery{Link: adminapi.MirrorLink{Name: strings.Join(args, "")}})
				if err != nil {
					return false, err
				}
				mirrors = append(mirrors[:0], r.Mirrors...)
				return !slices.ContainsFunc(mirrors, behind), nil
			})
			if err == nil {
				err = s.Print(map[string]any{"mirrors": mirrors}, func() error { return printMirrors(s, mirrors) })
			}
			if err == nil && wait && slices.ContainsFunc(mirrors, behind) {
				return cli.CheckFailed(true, "the mirror has not caught up", "")
			}
			return err
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, "wait until all topics have caught up, or for an explicit --timeout")
	return c
}

func behind(m adminapi.MirrorStatus) bool {
	if !m.Mirror.Ended && m.GroupsAt.IsZero() {
		return true
	}
	return slices.ContainsFunc(m.Topics, func(t adminapi.MirrorTopic) bool {
		stuck := t.State == adminapi.MirrorPaused && !t.SourceDeleted
		return t.State == adminapi.MirrorCopying || stuck
	})
}

func printMirrors(s *cli.Session, mirrors []adminapi.MirrorStatus) error {
	if len(mirrors) == 0 {
		fmt.Fprintln(s.Out, "no mirrors")
	}
	for _, m := range mirrors {
		cli.Printf(s.Out, "mirror %s of %s", m.Mirror.Name, strings.Join(m.Mirror.Source.Brokers, ","))
		if m.Mirror.Rate > 0 {
			cli.Printf(s.Out, ", at most %s", human.ByteRate(float64(m.Mirror.Rate)))
		}
		if !m.GroupsAt.IsZero() {
			cli.Printf(s.Out, ", offsets of %s copied %s ago", human.Count(m.Groups, "group"), human.Seconds(max(time.Since(m.GroupsAt).Seconds(), 0)))
		}
		fmt.Fprintln(s.Out)
		printLines(s, "  ", slices.Concat(m.Problems, m.Notes))
		printInUse(s, m.GroupsInUse)
		w := s.Subtable("TOPIC", "STATE", "LAG", "BEHIND", "COPIED", "TIME-LEFT", "REASON")
		for _, t := range m.Topics {
			copied, left := admin.MirrorProgress(&t)
			w.Row(t.Topic, t.State, human.NumberOrDash(t.Lag), human.Seconds(t.LagSeconds), copied, left, human.OrDash(t.Reason))
		}
		if err := w.Flush(); err != nil {
			return err
		}
		printRolling(s, m.Mirror.Name, m.Rolling)
	}
	return nil
}

func printInUse(s *cli.Session, groups []string) {
	if len(groups) > 0 {
		cli.Printf(s.Out, "  these groups have moved here, and keep their own offsets: %s\n", strings.Join(groups, ", "))
	}
}

func ownersCommand(s *cli.Session) *cobra.Command {
	list := cli.List[adminapi.MirrorOwner]{
		Key:     "owners",
		Empty:   "nothing was copied yet",
		Columns: []string{"KIND", "OWNER", "SINCE", "NAME"},
		Row: func(o *adminapi.MirrorOwner) []any {
			return []any{o.Kind, choose(o.Here, "here", "source"), choose(o.Since.IsZero(), "-", human.Timestamp(o.Since.UnixMilli())), o.Name}
		},
	}
	return &cobra.Command{
		Use:         "owners NAME",
		Short:       "Show which cluster owns topics, offsets and ACLs",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				q := &adminapi.MirrorRequest{Name: args[0]}
				r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorOwners, q, &q.Job)
				if err != nil {
					return err
				}
				return list.Print(s, r.Owners)
			})
		},
	}
}
