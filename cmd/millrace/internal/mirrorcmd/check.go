package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/clientconfig"
)

func checkCommand(s *cli.Session) *cobra.Command {
	var flags linkFlags
	c := &cobra.Command{
		Use:   "check --source HOST:PORT",
		Short: "Report what would not carry over, before copying",
		Long: "Read the source from this machine and with the mirror's own code on the brokers. " +
			"Report the disk space that a mirror needs and what it does not copy. It fails if " +
			"the mirror could not be complete. Without ALTER on this cluster, the exit code is 8 instead of 0. " +
			patternHelp,
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			var q adminapi.MirrorDefineRequest
			if err := flags.apply(c, &q); err != nil {
				return err
			}
			source, err := connect(s, q.Link.Source, 2)
			if err != nil {
				return cli.Usage(c, err)
			}
			defer source.Close()
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				check, err := k.CheckMirror(ctx, admin.NewClient(source, s.Timeout), &q)
				if err != nil {
					return err
				}
				err = s.Print(check, func() error {
					printCheck(s, check)
					return nil
				})
				if slices.ContainsFunc(check.Findings, func(f admin.MirrorFinding) bool { return f.Blocking }) {
					return cli.CheckFailed(false, "a mirror of this source would be incomplete", "")
				}
				if check.Inconclusive {
					return &cli.Failure{Exit: cli.ExitInconclusive, Message: "the brokers have not tried the source",
						Hint: "that needs ALTER on this cluster, and a current release on its brokers"}
				}
				return err
			})
		},
	}
	flags.addSource(c)
	return c
}

// connect returns a client of the source for this machine.
func connect(s *cli.Session, source adminapi.MirrorSource, retries int) (*kgo.Client, error) {
	options := []kgo.Opt{kgo.SeedBrokers(source.Brokers...), kgo.ClientID(adminapi.MirrorClientID), kgo.RequestRetries(retries)}
	if source.ConfigFile != "" {
		properties, err := clientconfig.Load(source.ConfigFile)
		if err != nil {
			return nil, err
		}
		options = append(options, properties.Options(s.ConnectLimit())...)
	}
	return kgo.NewClient(options...)
}

func printCheck(s *cli.Session, c *admin.MirrorCheck) {
	cli.Printf(s.Out, "cluster %s: %s with %s, %s, %s\n", c.Cluster, human.Count(c.Topics, "topic"), human.Count(c.Partitions, "partition"),
		human.Count(c.Groups, "group"), human.Count(c.ACLs, "ACL"))
	if c.Bytes >= 0 && c.Free >= 0 {
		cli.Printf(s.Out, "%s to copy, which takes %s of the %s that are free here\n", human.Bytes(c.Bytes), human.Bytes(c.Needed), human.Bytes(c.Free))
	}
	for _, f := range c.Findings {
		cli.Printf(s.Out, "%s: %s\n", f.Kind, f.Message)
		if names := f.Names; len(names) > 20 {
			cli.Printf(s.Out, "  %s and %d more; --json lists all\n", strings.Join(names[:20], ", "), len(names)-20)
		} else if len(names) > 0 {
			cli.Printf(s.Out, "  %s\n", strings.Join(names, ", "))
		}
	}
	which := "broker and consumer group"
	if c.CopiesSettings {
		which = "broker"
	}
	fmt.Fprintln(s.Out, which, "configs are not copied, except as defaults of topics")
}

func verifyCommand(s *cli.Session) *cobra.Command {
	var q adminapi.MirrorQuery
	list := cli.List[adminapi.MirrorVerified]{
		Key:     "partitions",
		Columns: []string{"TOPIC", "PARTITION", "FROM", "TO", "BYTES", "CHECKSUM", "RESULT"},
		Row: func(v *adminapi.MirrorVerified) []any {
			result := "same"
			if v.Compacted > 0 {
				result += fmt.Sprintf(", apart from %d batches that one side has compacted", v.Compacted)
			}
			if v.Behind > 0 {
				result += fmt.Sprintf("; the source has %d more offsets", v.Behind)
			}
			return []any{v.Topic, v.Partition, human.NumberOrDash(v.Start), human.NumberOrDash(v.End), human.Bytes(v.Bytes), fmt.Sprintf("%08x", v.Checksum), cmp.Or(v.Problem, result)}
		},
	}
	return operation(s, &cobra.Command{
		Use:   "verify NAME",
		Short: "Compare every batch with the source",
		Long: "Read both sides in full, and compare the checksums and bytes of the offsets that both have. Each side compacts at its own " +
			"time, so of a compacted topic the committed value of each key is compared too. It obeys the mirror's rate. It fails on any difference.",
		Annotations: cli.Reads(),
	}, &q, func(ctx context.Context, k admin.Client) error {
		all, err := k.VerifyMirror(ctx, q)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			return &admin.Error{Kind: admin.NotFound, Message: "the mirror has no such topic to verify"}
		}
		err = list.Print(s, all)
		if slices.ContainsFunc(all, func(v adminapi.MirrorVerified) bool { return v.Problem != "" }) {
			return cli.CheckFailed(false, "some partitions differ from the source, or could not be compared", "")
		}
		return err
	})
}
