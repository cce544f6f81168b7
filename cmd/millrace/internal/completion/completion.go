package completion

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// lookupTimeout limits how long a shell waits for the cluster. On a timeout nothing is completed.
const lookupTimeout = time.Second

// completer returns the candidates at the cursor, given the preceding arguments.
type completer func(s *cli.Session, args []string) []string

// completions is keyed by command path for arguments, and by flag name for flags, preceded by the path where commands differ.
var completions = map[string]completer{
	"produce":              first(topicNames),
	"consume":              repeated(topicNames),
	"topic describe":       repeated(topicNames),
	"topic alter":          repeated(topicNames),
	"topic delete":         repeated(topicNames),
	"topic delete-records": repeated(topicNames),
	"topic elect-leaders":  repeated(topicNames),
	"topic explain":        first(topicNames),
	"move plan":            repeated(topicNames),
	"move start":           repeated(topicNames),
	"move list":            repeated(topicNames),
	"move cancel":          repeated(topicNames),
	"move explain":         first(topicNames),
	"queue describe":       first(groupNames),
	"queue explain":        first(groupNames),
	"queue replay":         first(topicNames),
	"queue unlock":         first(groupNames),
	"table describe":       first(topicNames),
	"table explain":        first(topicNames),
	"table verify":         first(topicNames),
	"table take-over":      first(topicNames),
	"table rebuild":        first(topicNames),
	"group describe":       repeated(groupNames),
	"group delete":         repeated(groupNames),
	"group explain":        first(groupNames),
	"group reset-offsets":  first(groupNames),
	"group delete-offsets": first(groupNames),
	"transaction describe": repeated(transactionalIDs),
	"transaction abort":    first(transactionalIDs),
	"transaction explain":  first(topicNames),
	"user password":        first(userNames),
	"user delete":          first(userNames),
	"acl allow":            aclArguments,
	"acl deny":             aclArguments,
	"acl remove":           aclArguments,
	"acl explain":          aclArguments,
	"acl list":             first(userNames),
	"config names":         first(oneOf(admin.ConfigKindNames()...)),
	"config list":          first(oneOf(admin.ConfigKindNames()...)),
	"config describe":      configResources,
	"config alter":         configResources,
	"balance explain":      first(topicNames),
	"schema get":           first(subjectNames),
	"schema delete":        first(subjectNames),
	"schema list":          first(subjectNames),
	"schema register":      first(subjectNames),
	"schema check":         first(subjectNames),
	"schema diff":          first(subjectNames),
	"profile use":          first(profileNames),
	"profile delete":       first(profileNames),

	"--compression":            oneOf("none", "gzip", "snappy", "lz4", "zstd"),
	"--acks":                   oneOf("all", "1", "0"),
	"--offset":                 oneOf("earliest", "latest"),
	"--log-level":              oneOf("debug", "info", "warn", "error"),
	"--nodes":                  oneOf("1", "3", "5"),
	"--before":                 oneOf("end"),
	"--reader":                 oneOf(admin.TableReaderNames...),
	"group list --state":       oneOf("Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Stable"),
	"transaction list --state": oneOf(admin.TransactionStates...),
	"group list --type":        oneOf("classic", "consumer", "share", "streams"),
	"schema register --type":   schemaTypes,
	"schema check --type":      schemaTypes,
	"schema diff --type":       schemaTypes,
	"schema import --mode":     oneOf("READWRITE", "READONLY", "IMPORT"),
	"--compatibility":          oneOf("NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"),
	"--topic":                  topicNames,
	"--profile":                profileNames,
	"--share-group":            groupNames,
	"--group":                  groupNames,
	"--override":               assignments(config.BrokerKeys),
	"produce --format":         oneOf("text", "hex", "base64", "json"),
	"consume --format":         oneOf("text", "raw", "hex", "base64", "json"),
	"topic create --config":    assignments(config.TopicKeys),
	"config alter --set":       configsOfKind("="),
	"config alter --append":    configsOfKind("="),
	"config alter --delete":    configsOfKind(""),
}

// takeFiles lists the commands whose arguments after the first are files.
var takeFiles = []string{"schema register", "schema check", "schema diff"}

// Keys lists the commands and flags that have completions, as "topic delete", "--acks" or "produce --format".
func Keys() []string { return slices.Sorted(maps.Keys(completions)) }

func oneOf(values ...string) completer {
	return func(*cli.Session, []string) []string { return values }
}

// first completes only the first argument.
func first(f completer) completer {
	return func(s *cli.Session, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return f(s, args)
	}
}

// repeated completes every argument, omitting values already given.
func repeated(f completer) completer {
	return func(s *cli.Session, args []string) []string {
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

// assignments completes config names for NAME=VALUE.
func assignments(keys func() []config.Key) completer {
	return func(*cli.Session, []string) []string { return withSuffix(config.Names(keys()), "=") }
}

func withSuffix(names []string, end string) []string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = name + end
	}
	return all
}

// configsOfKind completes the config names of the resource kind in the first argument.
func configsOfKind(end string) completer {
	return func(_ *cli.Session, args []string) []string {
		if len(args) == 0 {
			return nil
		}
		k, err := admin.ConfigKindNamed(args[0])
		if err != nil {
			return nil
		}
		return withSuffix(config.Names(k.Keys), end)
	}
}

// configResources completes a resource kind, and then its names.
func configResources(s *cli.Session, args []string) []string {
	switch {
	case len(args) == 0:
		return admin.ConfigKindNames()
	case len(args) > 1:
	case args[0] == "topic":
		return topicNames(s, nil)
	case args[0] == "group":
		return groupNames(s, nil)
	case args[0] == "broker":
		return lookup(s, func(ctx context.Context, k admin.Client) (ids []string) {
			if m, err := k.Admin.BrokerMetadata(ctx); err == nil {
				for _, id := range m.Brokers.NodeIDs() {
					ids = append(ids, strconv.Itoa(int(id)))
				}
			}
			return ids
		})
	}
	return nil
}

func topicNames(s *cli.Session, _ []string) []string {
	return lookup(s, func(ctx context.Context, k admin.Client) []string {
		topics, err := k.Admin.ListTopics(ctx)
		if err != nil {
			return nil
		}
		return topics.Names()
	})
}

func groupNames(s *cli.Session, _ []string) []string {
	return lookup(s, func(ctx context.Context, k admin.Client) []string {
		groups, err := k.Admin.ListGroups(ctx)
		if err != nil {
			return nil
		}
		return groups.Groups()
	})
}

func transactionalIDs(s *cli.Session, _ []string) []string {
	return lookup(s, func(ctx context.Context, k admin.Client) []string {
		all, err := k.Admin.ListTransactions(ctx, nil, nil)
		if err != nil {
			return nil
		}
		return all.TransactionalIDs()
	})
}

func userNames(s *cli.Session, _ []string) []string {
	return lookup(s, func(ctx context.Context, k admin.Client) (names []string) {
		all, err := k.Users(ctx)
		if err != nil {
			return nil
		}
		for _, u := range all {
			names = append(names, u.User)
		}
		return names
	})
}

func schemaTypes(*cli.Session, []string) []string { return []string{"avro", "protobuf", "json"} }

func subjectNames(s *cli.Session, _ []string) (names []string) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	s.NoWait = true
	r, err := registryclient.Connect(ctx, s)
	if err != nil {
		return nil
	}
	defer r.Close()
	if r.Get(ctx, "/subjects", &names) != nil {
		return nil
	}
	return names
}

func profileNames(*cli.Session, []string) (names []string) {
	if p, err := cli.LoadProfiles(); err == nil {
		for _, one := range p.All {
			names = append(names, one.Name)
		}
	}
	return names
}

// aclArguments completes USER OPERATION RESOURCE.
func aclArguments(s *cli.Session, args []string) []string {
	switch len(args) {
	case 0:
		return userNames(s, args)
	case 1:
		return append([]string{"produce", "consume"}, admin.OperationNames()...)
	case 2:
		return append(topicNames(s, nil), "cluster")
	}
	return nil
}

// lookup runs a query within lookupTimeout, and returns nil on failure.
func lookup(s *cli.Session, ask func(context.Context, admin.Client) []string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	s.NoWait = true
	c, err := s.Connect(ctx)
	if err != nil {
		return nil
	}
	defer c.Close()
	return ask(ctx, admin.NewClient(c, lookupTimeout))
}

// Register adds completion of arguments and flag values to c and its subcommands.
func Register(s *cli.Session, c *cobra.Command) {
	path := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
	if f := completions[path]; f != nil {
		c.ValidArgsFunction = func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 && slices.Contains(takeFiles, path) {
				return nil, cobra.ShellCompDirectiveDefault
			}
			return cobraFunc(s, f)(c, args, typed)
		}
	}
	for name, f := range completions {
		command, flag, isFlag := strings.Cut(name, "--")
		if !isFlag || c.Flags().Lookup(flag) == nil || (command != "" && command != path+" ") {
			continue
		}
		if err := c.RegisterFlagCompletionFunc(flag, cobraFunc(s, f)); err != nil {
			panic(err) // the table lists a flag twice
		}
	}
	for _, sub := range c.Commands() {
		Register(s, sub)
	}
}

func cobraFunc(s *cli.Session, f completer) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		var fitting []string
		directive := cobra.ShellCompDirectiveNoFileComp
		if s.ApplyProfileFlag(c) != nil {
			return nil, directive
		}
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
