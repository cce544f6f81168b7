package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
	"millrace/node/config"
)

// The environment variables that provide the defaults of --brokers and --client-config.
const (
	BrokersVariable      = "MILLRACE_BROKERS"
	ClientConfigVariable = "MILLRACE_CLIENT_CONFIG"
)

// defaultBroker is the default address of `millrace start`.
const defaultBroker = "127.0.0.1:9092"

// flagAliases maps the flag names of Kafka's tools to ours.
var flagAliases = map[string]string{
	"command-config":    "client-config",
	"bootstrap-server":  "brokers",
	"bootstrap-servers": "brokers",

	"schema-registry":     "registry",
	"schema-registry-url": "registry",
}

// ClientFlags adds --brokers, --client-config and --profile.
func (s *Session) ClientFlags(c *cobra.Command) {
	var brokers []string
	if named := strings.TrimSpace(os.Getenv(BrokersVariable)); named != "" {
		brokers = strings.Split(named, ",")
	}
	f := c.Flags()
	f.StringSliceVarP(&s.Brokers, "brokers", "b", brokers, "bootstrap brokers as host:port, comma separated (environment: "+BrokersVariable+")")
	if brokers == nil {
		f.Lookup("brokers").DefValue = "[" + defaultBroker + "]"
	}
	f.StringVar(&s.ConfigFile, "client-config", os.Getenv(ClientConfigVariable),
		"Kafka client properties `FILE` with TLS and SASL settings (environment: "+ClientConfigVariable+")")
	f.String("profile", "", "connect with the profile of this `NAME`; see millrace profile (environment: "+ProfileVariable+")")
	f.SetNormalizeFunc(NormalizeFlag)
}

// NormalizeFlag resolves the aliases of the connection flags.
func NormalizeFlag(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	return pflag.NormalizedName(cmp.Or(flagAliases[name], name))
}

// defaultTimeout is the default of --timeout, and the time limit of commands without that flag.
const defaultTimeout = 30 * time.Second

// TimeoutFlag adds --timeout.
func (s *Session) TimeoutFlag(c *cobra.Command) {
	c.Flags().DurationVar(&s.Timeout, "timeout", defaultTimeout, "how long to wait for broker responses")
}

// AddClientCommands adds subcommands to parent, each with the connection flags and --timeout.
func (s *Session) AddClientCommands(parent *cobra.Command, commands ...*cobra.Command) {
	for _, c := range commands {
		s.ClientFlags(c)
		s.TimeoutFlag(c)
		parent.AddCommand(c)
	}
}

// WaitUsage is the help of --wait for commands that check a condition.
const WaitUsage = "wait until the check passes; unlimited unless --timeout is set"

// unknownFlag adds a suggestion to the error about an unknown flag.
func unknownFlag(flags *pflag.FlagSet, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || unknown.GetSpecifiedShortnames() != "" {
		return err
	}
	name := unknown.GetSpecifiedName()
	var names []string
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if meant := config.Nearest(name, names); meant != "" {
		return fmt.Errorf("%w; did you mean --%s?", err, meant)
	}
	return err
}

// pair is one name=value of the command line.
type pair struct{ Name, Value string }

// ParsePairs parses the name=value arguments of a flag. For --config, a repeated name is an error.
func ParsePairs(flag string, args []string) ([]pair, error) {
	var pairs []pair
	for _, a := range args {
		name, value, ok := strings.Cut(a, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%s %s: not of the form name=value", flag, a)
		}
		if slices.ContainsFunc(pairs, func(p pair) bool { return p.Name == name }) && flag == "--config" {
			return nil, fmt.Errorf("%s %s: given twice", flag, name)
		}
		pairs = append(pairs, pair{name, value})
	}
	return pairs, nil
}

// ConfigValue converts a config value with a unit, such as 7d or 10GB. A wrong unit has the exit code of a value that the broker
// rejects.
func ConfigValue(name, value string) (*string, error) {
	plain, err := human.ConfigValue(name, value)
	if err != nil {
		return nil, &Failure{Exit: ExitRefused, Code: kerr.InvalidConfig.Message, Message: err.Error()}
	}
	return &plain, nil
}
