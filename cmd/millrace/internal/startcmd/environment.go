package startcmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/kafkaimage"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/client/clientconfig"
	"millrace/node/config"
)

// environmentPrefix begins the variables that configure a broker: MILLRACE_LISTEN is --listen, and MILLRACE_LOG_RETENTION_MS is
// log.retention.ms.
const environmentPrefix = "MILLRACE_"

// peerSecretVariable has the contents of --secret-file. It is no flag, because other users can read a command line.
const peerSecretVariable = environmentPrefix + "PEER_SECRET"

// commandLine is the source of the flags that no variable has set.
const commandLine = "command line"

// clientVariables are for the client commands.
var clientVariables = []string{cli.BrokersVariable, cli.ClientConfigVariable, cli.ProfileVariable, cli.ProfilesFileVariable, clientconfig.TokensVariable}

// environment is what the environment variables say.
type environment struct {
	// configs are the broker configs of the MILLRACE_ variables.
	configs []settings.Setting
	// misnamed are the variables that are meant as a setting, but are no broker config; see checkMisnamed.
	misnamed []settings.Setting
	// kafka has the variables of Kafka's images if they count.
	kafka kafkaimage.Environment
	// flagSources has the variable that has set a flag, by the flag's name.
	flagSources map[string]string
	peerSecret  string
	unused      []settings.Unused
}

// readEnvironment applies variables to the flags that were not set, and keeps the other settings among them.
func (o *options) readEnvironment(flags *pflag.FlagSet, variables []string) error {
	o.env = environment{flagSources: map[string]string{}}
	if err := o.readOwnVariables(flags, variables); err != nil {
		return err
	}
	if !flags.Changed("kafka-env") {
		o.kafkaEnv = o.container
	}
	kafka := kafkaimage.Read(variables, o.root)
	if !o.kafkaEnv {
		for _, c := range kafka.Configs() {
			o.env.unused = append(o.env.unused, settings.Unused{Setting: c.Source, Reason: "KAFKA_ variables count only with --kafka-env"})
		}
		return nil
	}
	o.env.kafka, o.env.misnamed = kafka, append(o.env.misnamed, kafka.Misnamed()...)
	if err := kafka.Check(); err != nil {
		return err
	}
	list, err := kafka.Flags()
	if err != nil {
		return err
	}
	for _, f := range list {
		if err := o.env.setFlag(flags, f); err != nil {
			return err
		}
	}
	var unused []settings.Unused
	o.config, unused, err = kafka.PropertiesFile(o.config, o.container)
	o.env.unused = append(o.env.unused, unused...)
	return err
}

// readOwnVariables reads the MILLRACE_ variables. An unknown one is an error only if it looks like a typo.
func (o *options) readOwnVariables(flags *pflag.FlagSet, variables []string) error {
	flagOf := map[string]string{}
	flags.VisitAll(func(f *pflag.Flag) {
		flagOf[environmentPrefix+strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))] = f.Name
	})
	var unknown []settings.Setting
	for _, v := range slices.Sorted(slices.Values(variables)) {
		name, value, _ := strings.Cut(v, "=")
		rest, ours := strings.CutPrefix(name, environmentPrefix)
		key := settings.ConfigName(rest)
		switch {
		case !ours, slices.Contains(clientVariables, name), settings.IsServiceLink(name, value):
		case name == peerSecretVariable:
			if o.env.peerSecret = strings.TrimRight(value, "\r\n"); len(o.env.peerSecret) < minSecret {
				return fmt.Errorf("%s is shorter than %d bytes; generate one with `head -c 32 /dev/urandom | base64`", name, minSecret)
			}
		case flagOf[name] != "":
			if err := o.env.setFlag(flags, settings.Setting{Name: flagOf[name], Value: value, Source: name}); err != nil {
				return err
			}
		case key != "port" && config.KafkaName(key):
			o.env.configs = append(o.env.configs, settings.Setting{Name: key, Value: value, Source: name})
		default:
			unknown = append(unknown, settings.Setting{Name: key, Value: value, Source: name})
		}
	}
	for _, v := range unknown {
		if err := checkUnknownVariable(v.Source, flagOf, flags); err != nil {
			return err
		}
		misnamed := config.CheckMisnamed(v.Name) != nil
		if misnamed {
			o.env.misnamed = append(o.env.misnamed, v)
		}
		// Outside a container, scripts and unit files have variables of their own with this prefix.
		o.env.unused = append(o.env.unused, settings.Unused{
			Setting: v.Source, Reason: "it is neither a flag nor a broker config", Expected: !o.container && !misnamed,
		})
	}
	return nil
}

// variableSynonyms are names that other programs have for a variable, and that are no typos of it.
var variableSynonyms = map[string]string{
	environmentPrefix + "DATA_DIR":       environmentPrefix + "DATA",
	environmentPrefix + "DATA_DIRECTORY": environmentPrefix + "DATA",
	environmentPrefix + "DATA_PATH":      environmentPrefix + "DATA",
	environmentPrefix + "CONFIG_FILE":    environmentPrefix + "CONFIG",
}

// checkUnknownVariable refuses a variable that misspells a flag that has no value otherwise. If the
// flag has one, the variable may be a script's own, as in --data $MILLRACE_DATA_DIR. flagOf has each variable's flag.
func checkUnknownVariable(name string, flagOf map[string]string, flags *pflag.FlagSet) error {
	rest := strings.TrimPrefix(name, environmentPrefix)
	spellings := slices.Concat(slices.Sorted(maps.Keys(flagOf)), slices.Sorted(maps.Keys(variableSynonyms)))
	for _, spelling := range append(spellings, peerSecretVariable) {
		meant := cmp.Or(variableSynonyms[spelling], spelling)
		if config.Resembles(rest, strings.TrimPrefix(spelling, environmentPrefix)) && !flags.Changed(flagOf[meant]) {
			return fmt.Errorf("%s: unknown variable; did you mean %s?", name, meant)
		}
	}
	return nil
}

// setFlag gives a flag the value of a variable, unless it has one.
func (e *environment) setFlag(flags *pflag.FlagSet, to settings.Setting) error {
	if f := flags.Lookup(to.Name); f.Changed {
		if f.Value.String() != to.Value {
			e.unused = append(e.unused, settings.Unused{Setting: to.Source, Reason: "overridden by " + e.flagLabel(to.Name)})
		}
		return nil
	}
	if err := flags.Set(to.Name, to.Value); err != nil {
		return fmt.Errorf("%s: %w", to.Source, err)
	}
	e.flagSources[to.Name] = to.Source
	return nil
}

// flagLabel returns the flag as the operator has written it: its variable, or --NAME.
func (e *environment) flagLabel(name string) string {
	if variable, ok := e.flagSources[name]; ok {
		return variable
	}
	return "--" + name
}
