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
	st = st.escaped()
	s := &session{streams: st}
	root := s.rootCommand()
	root.SetArgs(args)
	root.SetIn(st.in)
	root.SetOut(st.out)
	root.SetErr(st.err)
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitDone
	}
	f := s.explain(ctx, c, err)
	s.printFailure(f)
	return f.exit
}

func (s *session) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "millrace",
		Short: "A distributed log that speaks the Kafka protocol",
		Long: "Millrace is a distributed log that speaks the Kafka protocol.\n\n" +
			"Start a broker with `millrace start`, then create a topic, produce to it and consume from it,\n" +
			"with the commands below or with any Kafka client.",
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	family(root)
	s.versionFlag(root)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return usageError{unknownFlag(c.Flags(), err), c.CommandPath()}
	})
	root.PersistentFlags().BoolVar(&s.json, "json", false, "print JSON instead of human-readable text")

	// One line per command; each has a file of its own.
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
	wrapUsage(root)
	shapeHelp(root)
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
		return usageError{fmt.Errorf("unknown command %q%s", c.CommandPath()+" "+args[0], suggestion(c, args[0])), c.CommandPath()}
	}
}

// wrapUsage makes wrong arguments of every command usage errors.
func wrapUsage(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return usageError{err, c.CommandPath()}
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
