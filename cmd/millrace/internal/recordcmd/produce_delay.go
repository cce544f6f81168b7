package recordcmd

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/client/admin"
)

// delayWarning says why a topic will not delay records as --delay asks, or returns "".
func delayWarning(topic kadm.ResourceConfig, delay time.Duration) string {
	const remedy = "; `millrace queue create GROUP TOPIC --max-delay TIME` sets that"
	configs := map[string]string{}
	for _, c := range topic.Configs {
		configs[c.Key] = c.MaybeValue()
	}
	ahead, err := strconv.ParseInt(configs[admin.TimestampAheadConfig], 10, 64)
	switch {
	case delay == 0:
	case len(configs) == 0:
		return "--delay has no effect unless the topic has " + admin.DeliverAtConfig + "=timestamp, " +
			"which could not be checked"
	case configs[admin.TimestampTypeConfig] == "LogAppendTime":
		return "--delay has no effect: the topic has " + admin.TimestampTypeConfig + "=LogAppendTime"
	case configs[admin.DeliverAtConfig] != "timestamp":
		return "--delay has no effect: the topic lacks " + admin.DeliverAtConfig + "=timestamp" + remedy
	case err == nil && delay.Milliseconds() > ahead:
		return fmt.Sprintf("--delay is too long: the topic's %s allows %v%s",
			admin.TimestampAheadConfig, time.Duration(ahead)*time.Millisecond, remedy)
	}
	return ""
}
