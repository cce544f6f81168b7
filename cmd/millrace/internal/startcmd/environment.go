package startcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node/config"
)

// environmentPrefix begins the variables that configure a broker: MILLRACE_LISTEN is --listen, and MILLRACE_LOG_RETENTION_MS is
// log.retention.ms.
const environmentPrefix = "MILLRACE_"

// environment applies variables to the flags that were not set, and returns the broker configs among them. Other variables are
// ignored unless they look like typos: Kubernetes, for one, sets some for a service named millrace.
func environment(flags *pflag.FlagSet, variables []string) (map[string]string, error) {
	byVariable := map[string]*pflag.Flag{}
	flags.VisitAll(func(f *pflag.Flag) {
		byVariable[environmentPrefix+strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))] = f
	})
	configs := map[string]string{}
	slices.Sort(variables)
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		rest, ours := strings.CutPrefix(name, environmentPrefix)
		if !ours || name == cli.BrokersVariable || name == cli.ClientConfigVariable { // those are for the client commands
			continue
		}
		key := strings.ToLower(strings.ReplaceAll(rest, "_", "."))
		switch f := byVariable[name]; {
		case f != nil && f.Changed:
		case f != nil:
			if err := flags.Set(f.Name, value); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		case key != "port" && config.KafkaName(key): // Kubernetes sets MILLRACE_PORT
			configs[key] = value
		default:
			if _, _, err := config.CheckProperties(map[string]string{key: value}); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return configs, nil
}
