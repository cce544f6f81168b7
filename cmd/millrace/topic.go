package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (s *session) topicCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "topic",
		Short: "Create, describe, alter and delete topics",
	}
	family(c)
	s.addClientCommands(c,
		s.topicCreateCommand(), s.topicListCommand(), s.topicDescribeCommand(), s.topicAlterCommand(), s.topicDeleteCommand(),
		s.topicDeleteRecordsCommand(), s.topicElectCommand(), s.topicExplainCommand(),
	)
	return c
}

// createdTopic is what topic create prints about one topic.
type createdTopic struct {
	Name              string `json:"name"`
	ID                string `json:"id"`
	Partitions        int32  `json:"partitions"`
	ReplicationFactor int16  `json:"replicationFactor"`
	Existed           bool   `json:"existed,omitempty"`
}

func (s *session) topicCreateCommand() *cobra.Command {
	var (
		partitions  int32
		replication int16
		configs     []string
		ifNotExists bool
	)
	c := &cobra.Command{
		Use:        "create NAME...",
		SuggestFor: []string{"add", "new"},
		Short:      "Create topics",
		Example:    "  millrace topic create orders --partitions 6 --config retention.ms=86400000",
		Args:       cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			set, err := parsePairs("--config", configs)
			if err != nil {
				return usageOf(c, err)
			}
			values := map[string]*string{}
			for _, p := range set {
				values[p.name] = &p.value
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				created, err := k.createTopics(ctx, names, partitions, replication, values, ifNotExists)
				return printResults(s, map[string]any{"topics": created}, created, err, func(t createdTopic) {
					if t.Existed {
						printf(s.out, "topic %s already exists\n", t.Name)
					} else {
						printf(s.out, "created topic %s with %s\n", t.Name, count(int(t.Partitions), "partition"))
					}
				})
			})
		},
	}
	c.Flags().Int32Var(&partitions, "partitions", -1, "number of partitions (-1: the broker's num.partitions)")
	c.Flags().Int16Var(&replication, "replication-factor", -1, "replicas per partition (-1: the broker's default.replication.factor)")
	c.Flags().StringArrayVar(&configs, "config", nil, "a topic config, as `name=value`; may be repeated")
	c.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "ignore topics that already exist")
	return c
}

// createTopics creates topics; -1 selects the broker's default partition count or replication factor. If only some fail, it
// returns the rest together with the first error.
func (k groupClient) createTopics(ctx context.Context, names []string, partitions int32, replication int16, configs map[string]*string, ifNotExists bool) ([]createdTopic, error) {
	answers, err := k.admin.CreateTopics(ctx, partitions, replication, configs, names...)
	if err != nil {
		return nil, fmt.Errorf("creating topics: %w", err)
	}
	created := []createdTopic{}
	var failed error
	for _, name := range names {
		r := answers[name]
		existed := errors.Is(r.Err, kerr.TopicAlreadyExists) && ifNotExists
		if r.Err != nil && !existed {
			if failed == nil {
				failed = onTopic{name, r.Err, r.ErrMessage}
			}
			continue
		}
		created = append(created, createdTopic{name, topicID(r.ID), r.NumPartitions, r.ReplicationFactor, existed})
	}
	return created, failed
}

// listedTopic is what topic list prints about one topic.
type listedTopic struct {
	Name              string `json:"name"`
	ID                string `json:"id"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replicationFactor"`
	Internal          bool   `json:"internal"`
}

func (s *session) topicListCommand() *cobra.Command {
	var internal bool
	c := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List topics",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				topics, err := k.listTopics(ctx, internal)
				if err != nil {
					return err
				}
				return topicList.print(s, topics)
			})
		},
	}
	c.Flags().BoolVar(&internal, "internal", false, "list internal topics too")
	return c
}

// topicList is the output of the list command.
var topicList = listing[listedTopic]{
	key:     "topics",
	empty:   "no topics yet; create one with `millrace topic create NAME`",
	columns: []string{"TOPIC", "PARTITIONS", "REPLICAS"},
	row: func(t *listedTopic) []any {
		return []any{t.Name, t.Partitions, t.ReplicationFactor}
	},
}

// listTopics returns the topics sorted by name, optionally including internal ones.
func (k groupClient) listTopics(ctx context.Context, internal bool) ([]listedTopic, error) {
	list := k.admin.ListTopics
	if internal {
		list = k.admin.ListTopicsWithInternal
	}
	topics, err := list(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing topics: %w", err)
	}
	all := []listedTopic{}
	for _, d := range topics.Sorted() {
		all = append(all, listedTopic{d.Topic, topicID(d.ID), len(d.Partitions), d.Partitions.NumReplicas(), d.IsInternal})
	}
	return all, nil
}

func (s *session) topicDeleteCommand() *cobra.Command {
	var ifExists bool
	c := &cobra.Command{
		Use:        "delete NAME...",
		SuggestFor: []string{"remove", "rm", "drop"},
		Short:      "Delete topics with all their records",
		Args:       cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				d, err := k.deleteTopics(ctx, names, ifExists)
				return s.printDeletion("topic", d, err)
			})
		},
	}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "ignore topics that do not exist")
	return c
}

// deletion is the result of deleting topics or groups.
type deletion struct {
	Deleted []string `json:"deleted"`
	// Missing are the names that did not exist and were ignored.
	Missing []string `json:"-"`
}

// deleteTopics deletes topics. If only some fail, it returns the result together with the first error.
func (k groupClient) deleteTopics(ctx context.Context, names []string, ifExists bool) (*deletion, error) {
	answers, err := k.admin.DeleteTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("deleting topics: %w", err)
	}
	d := &deletion{Deleted: []string{}}
	for _, name := range names {
		switch r := answers[name]; {
		case r.Err == nil:
			d.Deleted = append(d.Deleted, name)
		case errors.Is(r.Err, kerr.UnknownTopicOrPartition) && ifExists:
			d.Missing = append(d.Missing, name)
		case err == nil:
			err = onTopic{name, r.Err, r.ErrMessage}
		}
	}
	return d, err
}

// pair is one name=value of the command line.
type pair struct{ name, value string }

func parsePairs(flag string, args []string) ([]pair, error) {
	var pairs []pair
	for _, a := range args {
		name, value, ok := strings.Cut(a, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%s %s: not of the form name=value", flag, a)
		}
		if slices.ContainsFunc(pairs, func(p pair) bool { return p.name == name }) && flag == "--config" {
			return nil, fmt.Errorf("%s %s: given twice", flag, name)
		}
		pairs = append(pairs, pair{name, value})
	}
	return pairs, nil
}

// topicID writes an id as Kafka's tools do.
func topicID(id kadm.TopicID) string {
	if id == (kadm.TopicID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// count words a number of things.
func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
