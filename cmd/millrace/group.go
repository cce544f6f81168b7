package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
	s.addClientCommands(c,
		s.groupListCommand(), s.groupDescribeCommand(), s.groupExplainCommand(), s.groupResetCommand(), s.groupDeleteCommand(),
		s.groupDeleteOffsetsCommand(),
	)
	return c
}

// groupClient sends administrative requests to a cluster.
type groupClient struct {
	client *kgo.Client
	admin  *kadm.Client
	// timeout is the time that brokers get for operations that wait, such as creating topics.
	timeout time.Duration
}

// newClient wraps a connection, which the caller closes. The timeout is passed to brokers for operations that wait; the context of
// each call limits how long the client waits.
func newClient(c *kgo.Client, timeout time.Duration) groupClient {
	a := kadm.NewClient(c)
	a.SetTimeoutMillis(int32(timeout.Milliseconds()))
	return groupClient{client: c, admin: a, timeout: timeout}
}

// optionalTimeout limits a request whose result is optional, so that one unreachable broker does not fail the whole operation.
const optionalTimeout = 5 * time.Second

// replyMargin is the part of a timeout that is reserved for the final request or response.
const replyMargin = 5 * time.Second

// partitionOf returns the metadata of one partition, or an error if it does not exist.
func (k groupClient) partitionOf(ctx context.Context, topic string, index int32) (kadm.PartitionDetail, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return kadm.PartitionDetail{}, fmt.Errorf("fetching topic metadata: %w", err)
	}
	d := details[topic]
	if d.Err != nil {
		return kadm.PartitionDetail{}, onTopic{topic: topic, err: d.Err}
	}
	p, ok := d.Partitions[index]
	if !ok {
		return p, noPartition(topic, index, len(d.Partitions))
	}
	return p, nil
}

// onGroup says which group an error is about.
type onGroup struct {
	group string
	err   error
}

func (e onGroup) Error() string { return fmt.Sprintf("group %s: %v", oneLine(e.group), e.err) }
func (e onGroup) Unwrap() error { return e.err }

// Explain describes the error codes that are specific to groups, and returns nil for others.
func (e onGroup) Explain(code *kerr.Error) *failure {
	f := &failure{exit: exitRefused, kafka: code.Message}
	group := oneLine(e.group)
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
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				groups, err := k.list(ctx, states, types)
				if err != nil {
					return err
				}
				return groupList.print(s, groups)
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

// groupList is the output of the list command.
var groupList = listing[listedGroup]{
	key:     "groups",
	empty:   "no groups",
	columns: []string{"GROUP", "TYPE", "STATE", "PROTOCOL", "COORDINATOR"},
	row: func(g *listedGroup) []any {
		return []any{g.Group, g.Type, g.State, orDash(g.Protocol), g.Coordinator}
	},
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
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				d, err := k.deleteGroups(ctx, names, ifExists)
				return s.printDeletion("group", d, err)
			})
		},
	}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "ignore groups that do not exist")
	return c
}

// deleteGroups deletes groups. If only some fail, it returns the result together with the first error.
func (k groupClient) deleteGroups(ctx context.Context, names []string, ifExists bool) (*deletion, error) {
	answers, err := k.admin.DeleteGroups(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("deleting groups: %w", err)
	}
	d := &deletion{Deleted: []string{}}
	for _, name := range names {
		switch failed := answers[name].Err; {
		case failed == nil:
			d.Deleted = append(d.Deleted, name)
		case errors.Is(failed, kerr.GroupIDNotFound) && ifExists:
			d.Missing = append(d.Missing, name)
		case err == nil:
			err = onGroup{name, failed}
		}
	}
	return d, err
}
