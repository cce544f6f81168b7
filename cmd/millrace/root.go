package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// streams are where a command reads and writes.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// session is what the commands of one invocation share: the streams and the flags that all of them have.
type session struct {
	streams
	contact
	timeout time.Duration
	json    bool
	// showing says that the last line of a terminal is a progress.
	showing atomic.Bool
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, args []string, st streams) int {
	s := newSession(st)
	return s.execute(ctx, s.rootCommand(), args)
}

// newSession returns a session whose outputs escape control characters.
func newSession(st streams) *session {
	return &session{streams: st.escaped(), timeout: defaultTimeout}
}

// execute runs a command line, prints its error if there is one, and returns the exit code.
func (s *session) execute(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(args)
	root.SetIn(s.in)
	root.SetOut(s.out)
	root.SetErr(s.err)
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitDone
	}
	f := s.explain(ctx, c, err)
	s.printFailure(f)
	return f.exit
}

// configureRoot gives a complete command tree the global flags, usage errors and help layout.
func (s *session) configureRoot(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return usageOf(c, unknownFlag(c.Flags(), err))
	})
	root.PersistentFlags().BoolVar(&s.json, "json", false, "print JSON instead of human-readable text")
	wrapUsage(root)
	shapeHelp(root)
}

func (s *session) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "millrace",
		Short: "A distributed log that speaks the Kafka protocol",
		Long: "Millrace is a distributed log that speaks the Kafka protocol.\n\n" +
			"Start a broker with `millrace start`, then create a topic, produce to it and consume from it,\n" +
			"with the commands below or with any Kafka client.",
	}
	family(root)
	s.versionFlag(root)

	root.AddCommand(
		s.startCommand(),
		s.topicCommand(),
		s.groupCommand(),
		transactionCommands{s}.family(),
		s.clusterCommand(),
		brokerCommands{s}.family(),
		moveCommands{s}.family(),
		balanceCommands{s}.family(),
		recoverCommands{s}.family(),
		s.configCommand(),
		userCommands{s}.family(),
		aclCommands{s}.family(),
		quotaCommands{s}.family(),
		secureCommands{s}.family(),
		s.benchCommand(),
		s.produceCommand(),
		s.consumeCommand(),
		s.simCommand(),
		s.chaosCommand(),
		s.checkCommand(),
		s.versionCommand(),
	)
	s.configureRoot(root)
	s.complete(root)
	return root
}

// family makes c a command that only holds others: alone it shows its help, and an unknown name is a usage error.
func family(c *cobra.Command) {
	c.Args = cobra.ArbitraryArgs
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return c.Help()
		}
		return usageOf(c, fmt.Errorf("unknown command %q%s", c.CommandPath()+" "+args[0], suggestion(c, args[0])))
	}
}

// wrapUsage makes wrong arguments of every command usage errors.
func wrapUsage(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return usageOf(c, err)
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		wrapUsage(sub)
	}
}

// The environment variables that say which brokers to ask, and how, when --brokers and --client-config do not.
const (
	brokersVariable      = "MILLRACE_BROKERS"
	clientConfigVariable = "MILLRACE_CLIENT_CONFIG"
)

// defaultBroker is the one that `millrace start` starts.
const defaultBroker = "127.0.0.1:9092"

// clientFlags adds the flags of a command that talks to a broker.
func (s *session) clientFlags(c *cobra.Command) {
	var brokers []string
	if named := strings.TrimSpace(os.Getenv(brokersVariable)); named != "" {
		brokers = strings.Split(named, ",")
	}
	f := c.Flags()
	f.StringSliceVar(&s.brokers, "brokers", brokers, "bootstrap brokers as host:port, comma separated (environment: "+brokersVariable+")")
	if brokers == nil {
		f.Lookup("brokers").DefValue = "[" + defaultBroker + "]"
	}
	f.StringVar(&s.clientConfig, "client-config", os.Getenv(clientConfigVariable),
		"Kafka client properties `FILE` with TLS and SASL settings (environment: "+clientConfigVariable+")")
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "command-config" { // as Kafka's tools call it
			name = "client-config"
		}
		return pflag.NormalizedName(name)
	})
}

// defaultTimeout is the default of --timeout, and the time limit of commands without that flag.
const defaultTimeout = 30 * time.Second

// timeoutFlag adds --timeout.
func (s *session) timeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&s.timeout, "timeout", defaultTimeout, "how long to wait for broker responses")
}

// addClientCommands adds subcommands to parent, each with the connection flags and --timeout.
func (s *session) addClientCommands(parent *cobra.Command, commands ...*cobra.Command) {
	for _, c := range commands {
		s.clientFlags(c)
		s.timeoutFlag(c)
		parent.AddCommand(c)
	}
}

// printJSON writes v as one line of JSON.
func (s *session) printJSON(v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	_, err = fmt.Fprintf(s.out, "%s\n", data)
	return err
}

// note writes a line for people to standard error, unless JSON was asked for.
func (s *session) note(format string, args ...any) {
	if s.showing.Load() {
		fmt.Fprint(unescaped(s.err), clearLine)
	}
	if !s.json {
		fmt.Fprintf(s.err, format+"\n", args...)
	}
}
