package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s *session) groupCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "group",
		Short: "Inspect consumer groups and their lag, reset offsets, delete groups",
	}
	family(c)
	for _, sub := range []*cobra.Command{
		s.groupListCommand(), s.groupDescribeCommand(), s.groupExplainCommand(), s.groupResetCommand(), s.groupDeleteCommand(),
		s.groupDeleteOffsetsCommand(),
	} {
		s.clientFlags(sub)
		sub.Flags().DurationVar(&s.timeout, "timeout", 30*time.Second, "how long to wait for broker responses")
		c.AddCommand(sub)
	}
	return c
}

// groupClient is a connection to the cluster for a group command.
type groupClient struct {
	client *kgo.Client
	admin  *kadm.Client
}

// groups is ask with both kinds of clients.
func (s *session) groups(ctx context.Context, fn func(context.Context, groupClient) error) error {
	return s.ask(ctx, func(ctx context.Context, c *kgo.Client) error {
		a := kadm.NewClient(c)
		a.SetTimeoutMillis(int32(s.timeout.Milliseconds()))
		return fn(ctx, groupClient{c, a})
	})
}

// onGroup says which group an error is about.
type onGroup struct {
	group string
	err   error
}

func (e onGroup) Error() string { return fmt.Sprintf("group %s: %v", oneLine(e.group), e.err) }
func (e onGroup) Unwrap() error { return e.err }

// explainGroup words the error codes of groups; nil when the code says nothing special about one.
func explainGroup(group string, code *kerr.Error) *failure {
	f := &failure{exit: exitRefused, kafka: code.Message}
	group = oneLine(group)
	switch {
	case errors.Is(code, kerr.GroupIDNotFound):
		f.exit, f.message = exitNotFound, "group "+group+" does not exist"
		f.hint = "see `millrace group list`; a group is created when a member joins or offsets are committed"
	case errors.Is(code, kerr.NonEmptyGroup):
		f.message = "group " + group + " has active members"
		f.hint = "stop its consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.UnknownMemberID):
		f.message = "group " + group + " has active members, and only they can commit its offsets"
		f.hint = "stop its consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.GroupSubscribedToTopic):
		f.message = "members of group " + group + " subscribe to the topic"
		f.hint = "stop those consumers first; `millrace group describe " + group + "` lists them"
	case errors.Is(code, kerr.InvalidGroupID):
		f.message = "group " + strconv.Quote(group) + ": not a valid name"
		f.hint = "a group name must not be empty"
	default:
		return explainCoordinator("group "+group, code)
	}
	return f
}

// listedGroup is what group list prints about one group.
type listedGroup struct {
	Group       string `json:"group"`
	Type        string `json:"type"`
	State       string `json:"state"`
	Protocol    string `json:"protocol"` // the protocol type; empty: a group that only commits offsets
	Coordinator int32  `json:"coordinator"`
}

func (s *session) groupListCommand() *cobra.Command {
	var states, types []string
	c := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List consumer groups with their type, state and coordinator",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.groups(c.Context(), func(ctx context.Context, k groupClient) error {
				groups, err := k.list(ctx, states, types)
				if err != nil {
					return err
				}
				return s.printGroups(groups)
			})
		},
	}
	c.Flags().StringSliceVar(&states, "state", nil, "only groups in these states: Empty, PreparingRebalance, CompletingRebalance, Assigning, Reconciling, Stable")
	c.Flags().StringSliceVar(&types, "type", nil, "only groups of these types: classic, consumer")
	return c
}

// list asks every broker for the groups that it coordinates. A broker that does not answer makes it an error: a list with
// a gap that nobody sees would be worse.
func (k groupClient) list(ctx context.Context, states, types []string) ([]listedGroup, error) {
	q := kmsg.NewPtrListGroupsRequest()
	q.StatesFilter, q.TypesFilter = states, types
	groups := []listedGroup{}
	for _, shard := range k.client.RequestSharded(ctx, q) {
		if shard.Err != nil {
			return nil, fmt.Errorf("listing the groups of broker %d: %w", shard.Meta.NodeID, shard.Err)
		}
		a := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
			return nil, fmt.Errorf("listing the groups of broker %d: %w", shard.Meta.NodeID, err)
		}
		for _, g := range a.Groups {
			groups = append(groups, listedGroup{g.Group, g.GroupType, g.GroupState, g.ProtocolType, shard.Meta.NodeID})
		}
	}
	slices.SortFunc(groups, func(a, b listedGroup) int { return strings.Compare(a.Group, b.Group) })
	return groups, nil
}

func (s *session) printGroups(groups []listedGroup) error {
	if s.json {
		return s.printJSON(map[string]any{"groups": groups})
	}
	if len(groups) == 0 {
		s.note("no groups")
		return nil
	}
	w := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "GROUP\tTYPE\tSTATE\tPROTOCOL\tCOORDINATOR")
	for _, g := range groups {
		printf(w, "%s\t%s\t%s\t%s\t%d\n", g.Group, g.Type, g.State, orDash(g.Protocol), g.Coordinator)
	}
	return w.Flush()
}

// orDash shows that there is nothing to show.
func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func (s *session) groupDeleteCommand() *cobra.Command {
	var ifExists bool
	c := &cobra.Command{
		Use:        "delete GROUP...",
		SuggestFor: []string{"remove", "rm", "drop"},
		Short:      "Delete empty groups and their committed offsets",
		Args:       cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			return s.groups(c.Context(), func(ctx context.Context, k groupClient) error {
				answers, err := k.admin.DeleteGroups(ctx, names...)
				if err != nil {
					return fmt.Errorf("deleting groups: %w", err)
				}
				return s.printDeletedGroups(answers, names, ifExists)
			})
		},
	}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "ignore groups that do not exist")
	return c
}

func (s *session) printDeletedGroups(answers kadm.DeleteGroupResponses, names []string, ifExists bool) error {
	deleted := []string{}
	var failed error
	for _, name := range names {
		err := answers[name].Err
		switch {
		case err == nil:
			deleted = append(deleted, name)
			if !s.json {
				printf(s.out, "deleted group %s\n", name)
			}
		case errors.Is(err, kerr.GroupIDNotFound) && ifExists:
			s.note("group %s does not exist", name)
		case failed == nil:
			failed = onGroup{name, err}
		}
	}
	if s.json {
		if err := s.printJSON(map[string]any{"deleted": deleted}); err != nil {
			return err
		}
	}
	return failed
}
