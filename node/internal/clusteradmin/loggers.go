package clusteradmin

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
)

// rootLogger is the broker's only logger. Its level is not replicated, so it can be changed without a controller, and a restart
// resets it, as in Kafka.
const rootLogger = "root"

// levelSetter is a log handler whose level can change at runtime.
type levelSetter interface{ SetLevel(slog.Level) }

type namedLevel struct {
	name  string
	level slog.Level
}

// logLevels are Kafka's levels, the most verbose first. Nothing is logged at TRACE or FATAL.
var logLevels = []namedLevel{
	{"TRACE", slog.LevelDebug - 4}, {"DEBUG", slog.LevelDebug}, {"INFO", slog.LevelInfo},
	{"WARN", slog.LevelWarn}, {"ERROR", slog.LevelError}, {"FATAL", slog.LevelError + 4},
}

// logLevel returns the name of the level in effect.
func (s *Service) logLevel() string {
	for _, l := range logLevels {
		if s.broker.Host.Log.Enabled(context.Background(), l.level) {
			return l.name
		}
	}
	return "FATAL"
}

// describeLoggers returns the loggers among names, or all if names is nil.
func (s *Service) describeLoggers(names []string) []config.Entry {
	if names != nil && !slices.Contains(names, rootLogger) {
		return nil
	}
	return []config.Entry{{Key: &config.Key{Name: rootLogger, Kind: config.String}, Value: new(s.logLevel()), Source: config.LoggerSource}}
}

// alterLoggers changes the log level, or only validates the change. The errors are Kafka's.
func (s *Service) alterLoggers(c *core.Request, broker string, changes []alteration, validate bool) (wire.ErrorCode, string) {
	b := s.broker
	if broker != strconv.Itoa(int(b.Config.NodeID)) {
		return wire.ErrInvalidRequest, fmt.Sprintf("Unexpected node id. Expected %d, but received %s", b.Config.NodeID, broker)
	}
	var to namedLevel
	for _, change := range changes {
		at := slices.IndexFunc(logLevels, func(l namedLevel) bool { return l.name == core.StringValue(change.value) })
		switch {
		case change.op != config.Set && change.op != config.Delete:
			return wire.ErrInvalidRequest, fmt.Sprintf("%v operation is not allowed for the BROKER_LOGGER resource", change.op)
		case change.name != rootLogger:
			return wire.ErrInvalidConfig, fmt.Sprintf("Logger %s does not exist! The only logger is root.", change.name)
		case change.op == config.Delete:
			return wire.ErrInvalidRequest, "Removing the log level of the root logger is not allowed"
		case to.name != "":
			return wire.ErrInvalidRequest, "Error due to duplicate config keys"
		case at < 0:
			return wire.ErrInvalidConfig, fmt.Sprintf("Cannot set the log level of root to %s as it is not a supported log level. "+
				"Valid log levels are DEBUG, ERROR, FATAL, INFO, TRACE, WARN", core.StringValue(change.value))
		}
		to = logLevels[at]
	}
	setter, ok := b.Host.Log.Handler().(levelSetter)
	if !ok {
		return wire.ErrInvalidRequest, "the program that embeds this broker has not given it a log whose level can change"
	}
	if validate || to.name == "" {
		return wire.ErrNone, ""
	}
	was := s.logLevel()
	setter.SetLevel(min(to.level, slog.LevelWarn)) // so that the log always shows the change
	b.Host.Log.Warn("log level changed"+byPrincipal(c), "from", was, "to", to.name)
	setter.SetLevel(to.level)
	c.AuditChange(core.OnCluster(access.AlterConfigs), fmt.Sprintf("log level of broker %s: %s -> %s", broker, was, to.name))
	return wire.ErrNone, ""
}
