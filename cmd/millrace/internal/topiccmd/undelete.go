package topiccmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// deletedCommands returns the commands for topics that were deleted and can be restored.
func deletedCommands(s *cli.Session) []*cobra.Command {
	return []*cobra.Command{listDeletedCommand(s), undeleteCommand(s), purgeCommand(s)}
}

func listDeletedCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list-deleted",
		Short:       "List deleted topics that can be restored",
		Long:        "List deleted topics that can be restored. SIZE is the disk space of all replicas on the brokers that respond.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.DeletedTopics(ctx)
				if err != nil {
					return err
				}
				return deletedList.Print(s, all)
			})
		},
	}
}

// deletedList is the output of the list-deleted command.
var deletedList = cli.List[adminapi.DeletedTopic]{
	Key:     "topics",
	Empty:   "no deleted topics; they are kept only if millrace.topic.undelete.window.ms is set",
	Columns: []string{"TOPIC", "ID", "PARTITIONS", "SIZE", "DELETED", "KEPT UNTIL"},
	Row: func(t *adminapi.DeletedTopic) []any {
		until := "purged by hand"
		if t.PurgeAt >= 0 {
			until = human.Timestamp(t.PurgeAt)
		}
		return []any{t.Name, t.ID, t.Partitions, human.Bytes(t.Bytes), human.Timestamp(t.DeletedAt), until}
	},
}

// findDeleted returns the one deleted topic that a name and an optional ID select.
func findDeleted(ctx context.Context, k admin.Client, name, id string) (adminapi.DeletedTopic, error) {
	found, err := k.FindDeleted(ctx, name, id)
	if err != nil {
		return adminapi.DeletedTopic{}, err
	}
	if len(found) > 1 {
		return adminapi.DeletedTopic{}, &cli.Failure{Exit: cli.ExitUsage, Message: fmt.Sprintf("%d deleted topics are named %s", len(found), name),
			Hint: "choose one with --id; `millrace topic list-deleted` shows their IDs, sizes and times"}
	}
	return found[0], nil
}

const idUsage = "the topic `ID`, if several deleted topics have the name"

func undeleteCommand(s *cli.Session) *cobra.Command {
	var id, as string
	c := &cobra.Command{
		Use:        "undelete NAME",
		SuggestFor: []string{"restore", "recover"},
		Short:      "Restore a deleted topic",
		Long: "Restore a deleted topic with its ID, records, configs and committed offsets. This works only within the undelete window " +
			"that was set when the topic was deleted; by default there is none. See docs/deleting-topics.md.",
		Example:     "  millrace topic undelete orders\n  millrace topic undelete orders --as orders-restored",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			if as == "" && c.Flags().Changed("as") {
				return cli.Usage(c, errors.New("--as: the name is empty"))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				t, err := findDeleted(ctx, k, args[0], id)
				if err != nil {
					return err
				}
				name := cmp.Or(as, t.Name)
				if err := k.UndeleteTopic(ctx, t, name); errors.Is(err, kerr.TopicAlreadyExists) {
					return &cli.Failure{Exit: cli.ExitExists, Code: kerr.TopicAlreadyExists.Message, Message: "another topic is named " + name,
						Hint: "a client may have created it automatically; restore the deleted one under a free name with --as, or delete the other first"}
				} else if err != nil {
					return err
				}
				return s.Print(map[string]any{"name": name, "id": t.ID, "partitions": t.Partitions}, func() error {
					_, err := cli.Printf(s.Out, "restored topic %s with %s\n", name, human.Count(t.Partitions, "partition"))
					return err
				})
			})
		},
	}
	c.Flags().StringVar(&id, "id", "", idUsage)
	c.Flags().StringVar(&as, "as", "", "restore the topic under this `NAME`, without its committed offsets")
	return c
}

func purgeCommand(s *cli.Session) *cobra.Command {
	var id string
	c := &cobra.Command{
		Use:     "purge NAME",
		Short:   "Free the disk space of a deleted topic now; it can then not be restored",
		Long:    "Remove a deleted topic for good, before its undelete window ends. An existing topic of the same name is not affected.",
		Example: "  millrace topic purge orders",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			copies := copyWarner{session: s}
			s.WarnBeforeQuestion(func(ctx context.Context, k admin.Client) {
				limited, cancel := context.WithTimeout(ctx, s.Timeout)
				defer cancel()
				if t, err := findDeleted(limited, k, args[0], id); err == nil { // the command itself reports the error
					warnOfReaders(ctx, s, k, admin.ReadersQuery{Topics: []string{t.Name}, DeletedID: t.ID})
					copies.ofDeleted(ctx, k, t)
				}
			})
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				t, err := findDeleted(ctx, k, args[0], id)
				if err != nil {
					return err
				}
				copies.ofDeleted(ctx, k, t)
				readers := readersOf(ctx, s, k, admin.ReadersQuery{Topics: []string{t.Name}, DeletedID: t.ID})
				if err := k.PurgeTopic(ctx, t); err != nil {
					return err
				}
				noteReaders(s, readers)
				return s.Print(map[string]any{"name": t.Name, "id": t.ID, "readers": readers}, func() error {
					_, err := cli.Printf(s.Out, "purged the deleted topic %s\n", t.Name)
					return err
				})
			})
		},
	}
	c.Flags().StringVar(&id, "id", "", idUsage)
	s.Destroys(c, cli.Ask("Remove the deleted topic %s permanently", "id"))
	return c
}
