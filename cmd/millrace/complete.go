package main

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/node/config"
)

// completingTime is how long a shell waits for what a broker knows. Without an answer nothing is offered.
const completingTime = time.Second

// completer offers what may stand at the cursor, given the arguments in front of it.
type completer func(s *session, args []string) []string

// completions offer values for the arguments of commands, by their path, and for flags, by their name and, where commands
// differ, by the path in front of it.
var completions = map[string]completer{
	"produce":              first(topicNames),
	"consume":              more(topicNames),
	"topic describe":       more(topicNames),
	"topic alter":          more(topicNames),
	"topic delete":         more(topicNames),
	"topic delete-records": more(topicNames),
	"topic elect-leaders":  more(topicNames),
	"topic explain":        first(topicNames),
	"move plan":            more(topicNames),
	"move start":           more(topicNames),
	"move list":            more(topicNames),
	"move cancel":          more(topicNames),
	"move explain":         first(topicNames),
	"group describe":       more(groupNames),
	"group delete":         more(groupNames),
	"group explain":        first(groupNames),
	"group reset-offsets":  first(groupNames),
	"group delete-offsets": first(groupNames),
	"transaction describe": more(transactionalIDs),
	"transaction abort":    first(transactionalIDs),
	"transaction explain":  first(topicNames),
	"user password":        first(userNames),
	"user delete":          first(userNames),
	"acl allow":            rightWords,
	"acl deny":             rightWords,
	"acl remove":           rightWords,
	"acl explain":          rightWords,
	"acl list":             first(userNames),
	"config names":         first(oneOf(kindNames()...)),
	"config list":          first(oneOf(kindNames()...)),
	"config describe":      configured,
	"config alter":         configured,

	"--compression":            oneOf("none", "gzip", "snappy", "lz4", "zstd"),
	"--acks":                   oneOf("all", "1", "0"),
	"--offset":                 oneOf("earliest", "latest"),
	"--log-level":              oneOf("debug", "info", "warn", "error"),
	"--nodes":                  oneOf("1", "3", "5"),
	"--before":                 oneOf("end"),
	"group list --state":       oneOf("Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "Stable"),
	"transaction list --state": oneOf(transactionStates...),
	"--type":                   oneOf("classic", "consumer"),
	"--topic":                  topicNames,
	"--group":                  groupNames,
	"--override":               assigned(config.BrokerKeys),
	"produce --format":         oneOf("text", "hex", "base64", "json"),
	"consume --format":         oneOf("text", "raw", "hex", "base64", "json"),
	"topic create --config":    assigned(config.TopicKeys),
	"config alter --set":       configsOfKind("="),
	"config alter --append":    configsOfKind("="),
	"config alter --delete":    configsOfKind(""),
}

// completionKeys lists the commands and flags that have completions, as "topic delete", "--acks" or "produce --format".
func completionKeys() []string { return slices.Sorted(maps.Keys(completions)) }

func oneOf(values ...string) completer { return func(*session, []string) []string { return values } }

// first offers something for the first argument only.
func first(f completer) completer {
	return func(s *session, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return f(s, args)
	}
}

// more offers for each argument what was not given yet.
func more(f completer) completer {
	return func(s *session, args []string) []string {
		given := map[string]bool{}
		for _, a := range args {
			given[a] = true
		}
		var left []string
		for _, name := range f(s, args) {
			if !given[name] {
				left = append(left, name)
			}
		}
		return left
	}
}

// assigned offers names of configs for NAME=VALUE.
func assigned(keys func() []config.Key) completer {
	return func(*session, []string) []string { return withEnd(config.Names(keys()), "=") }
}

func withEnd(names []string, end string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = name + end
	}
	return all
}

// configsOfKind offers the configs of what the first argument names.
func configsOfKind(end string) completer {
	return func(_ *session, args []string) []string {
		if len(args) == 0 {
			return nil
		}
		k, err := configKindNamed(args[0])
		if err != nil {
			return nil
		}
		return withEnd(config.Names(k.keys), end)
	}
}

// configured offers a kind, and then what there is of it.
func configured(s *session, args []string) []string {
	switch {
	case len(args) == 0:
		return kindNames()
	case len(args) > 1:
	case args[0] == "topic":
		return topicNames(s, nil)
	case args[0] == "group":
		return groupNames(s, nil)
	case args[0] == "broker":
		return s.known(func(ctx context.Context, k groupClient) (ids []string) {
			if m, err := k.admin.BrokerMetadata(ctx); err == nil {
				for _, id := range m.Brokers.NodeIDs() {
					ids = append(ids, strconv.Itoa(int(id)))
				}
			}
			return ids
		})
	}
	return nil
}

func topicNames(s *session, _ []string) []string {
	return s.known(func(ctx context.Context, k groupClient) []string {
		topics, err := k.admin.ListTopics(ctx)
		if err != nil {
			return nil
		}
		return topics.Names()
	})
}

func groupNames(s *session, _ []string) []string {
	return s.known(func(ctx context.Context, k groupClient) []string {
		groups, err := k.admin.ListGroups(ctx)
		if err != nil {
			return nil
		}
		return groups.Groups()
	})
}

func transactionalIDs(s *session, _ []string) []string {
	return s.known(func(ctx context.Context, k groupClient) []string {
		all, err := k.admin.ListTransactions(ctx, nil, nil)
		if err != nil {
			return nil
		}
		return all.TransactionalIDs()
	})
}

func userNames(s *session, _ []string) []string {
	return s.known(func(ctx context.Context, k groupClient) (names []string) {
		all, err := k.users(ctx)
		if err != nil {
			return nil
		}
		for _, u := range all {
			names = append(names, u.User)
		}
		return names
	})
}

// rightWords offer a user, an operation, and what it is about.
func rightWords(s *session, args []string) []string {
	switch len(args) {
	case 0:
		return userNames(s, args)
	case 1:
		return append([]string{"produce", "consume"}, operationWords()...)
	case 2:
		return append(topicNames(s, nil), "cluster")
	}
	return nil
}

// known asks the brokers, for a moment.
func (s *session) known(ask func(context.Context, groupClient) []string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), completingTime)
	defer cancel()
	c, err := s.client(ctx)
	if err != nil {
		return nil
	}
	defer c.Close()
	return ask(ctx, newClient(c, completingTime))
}

// complete gives each command below c what completes its arguments and the values of its flags.
func (s *session) complete(c *cobra.Command) {
	path := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
	if f := completions[path]; f != nil {
		c.ValidArgsFunction = s.completion(f)
	}
	for name, f := range completions {
		command, flag, isFlag := strings.Cut(name, "--")
		if !isFlag || c.Flags().Lookup(flag) == nil || command != "" && command != path+" " {
			continue
		}
		if err := c.RegisterFlagCompletionFunc(flag, s.completion(f)); err != nil {
			panic(err) // a flag stands twice in the table
		}
	}
	for _, sub := range c.Commands() {
		s.complete(sub)
	}
}

func (s *session) completion(f completer) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		var fitting []string
		directive := cobra.ShellCompDirectiveNoFileComp
		for _, value := range f(s, args) {
			if strings.HasPrefix(value, typed) {
				fitting = append(fitting, value)
			}
			if strings.HasSuffix(value, "=") {
				directive |= cobra.ShellCompDirectiveNoSpace
			}
		}
		return fitting, directive
	}
}
