package brokercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

var logLevels = []string{"debug", "info", "warn", "error"}

func logLevelCommand(s *cli.Session) *cobra.Command {
	var ids []int32
	c := &cobra.Command{
		Use:        "log-level [LEVEL]",
		SuggestFor: []string{"log", "logging", "loggers"},
		Short:      "Show or change the log level of running brokers",
		Long: "Show the log level of running brokers, or set it to debug, info, warn or error. The change lasts until a broker " +
			"restarts, and works without a controller quorum.",
		Example:     "  millrace broker log-level\n  millrace broker log-level debug --id 2",
		Args:        cobra.MaximumNArgs(1),
		ValidArgs:   logLevels,
		Annotations: cli.ChangesIf("with a LEVEL"),
		RunE: func(c *cobra.Command, args []string) error {
			level := strings.ToLower(strings.Join(args, ""))
			if len(args) > 0 && !slices.Contains(logLevels, level) {
				return cli.Usage(c, fmt.Errorf("%q is not one of %s; brokers are selected with --id", args[0], strings.Join(logLevels, ", ")))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.LogLevels(ctx, ids, level)
				if len(all) == 0 && err != nil {
					return err
				}
				return cmp.Or(levelList.Print(s, all), err)
			})
		},
	}
	c.Flags().Int32SliceVar(&ids, "id", nil, "only the brokers with these `IDs`, comma separated (default: all)")
	return c
}

// levelList is the output of the log-level command.
var levelList = cli.List[admin.LogLevel]{
	Key:     "brokers",
	Empty:   "no brokers",
	Columns: []string{"BROKER", "LOG LEVEL"},
	Row:     func(l *admin.LogLevel) []any { return []any{l.Broker, l.Level} },
}
