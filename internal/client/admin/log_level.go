package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// LogLevel is the level of a broker's root logger, in lower case.
type LogLevel struct {
	Broker int32  `json:"broker"`
	Level  string `json:"level"`
}

// LogLevels sets the log level of the given brokers, or of all, unless level is empty, and returns the levels in effect. If only
// some brokers fail, it returns the rest together with the first error.
func (k Client) LogLevels(ctx context.Context, ids []int32, level string) ([]LogLevel, error) {
	cluster, err := k.listBrokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(cluster.Brokers, func(b Broker) bool { return b.ID == id }) {
			return nil, &Error{Kind: NotFound, Message: fmt.Sprintf("there is no broker %d", id), Hint: "see `millrace cluster describe`"}
		}
	}
	all := []LogLevel{}
	var failed error
	for _, b := range cluster.Brokers {
		if len(ids) > 0 && !slices.Contains(ids, b.ID) {
			continue
		}
		if b.Fenced {
			failed = cmp.Or(failed, error(&Error{Kind: Rejected, Message: fmt.Sprintf("broker %d is down or fenced", b.ID),
				Hint: "it starts with the level of its --log-level flag"}))
		} else if is, err := k.logLevel(ctx, b.ID, level); err != nil {
			failed = cmp.Or(failed, err)
		} else {
			all = append(all, LogLevel{b.ID, is})
		}
	}
	return all, failed
}

func (k Client) logLevel(ctx context.Context, id int32, level string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*optionalTimeout) // an unreachable broker must leave time for the others
	defer cancel()
	r := ConfigResource{ConfigKind{Name: "broker", resourceType: kmsg.ConfigResourceTypeBrokerLogger}, strconv.Itoa(int(id))}
	if level != "" {
		set := ConfigChange{Name: "root", Value: new(strings.ToUpper(level)), Op: kmsg.IncrementalAlterConfigOpSet}
		return strings.ToLower(level), k.AlterConfigs(ctx, r, []ConfigChange{set}, false)
	}
	loggers, err := k.DescribeConfigs(ctx, r, []string{"root"})
	if err != nil {
		return "", err
	}
	if len(loggers) == 0 {
		return "", &Error{Kind: Rejected, Message: fmt.Sprintf("broker %d has no root logger", id)}
	}
	return strings.ToLower(loggers[0].DisplayValue()), nil
}
