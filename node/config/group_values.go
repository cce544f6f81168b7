package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// GroupValues is a group's effective configuration. Its methods take the name of a group config and panic for any other name.
// Each call looks through the layers, so a hot path should keep the results until the configs change.
type GroupValues struct {
	layers    Layers
	overrides Values
}

// Group returns the effective configuration of a group with the given overrides, which may be nil.
func (l Layers) Group(overrides Values) GroupValues {
	if overrides == nil {
		overrides = Map(nil)
	}
	return GroupValues{l, overrides}
}

// String returns a config of any type as it was set, or "" if it has no value.
func (g GroupValues) String(name string) string {
	k := GroupKey(name)
	if k == nil {
		panic("config: " + name + " is not a group config")
	}
	if own, ok := g.overrides.Get(name); ok {
		return own
	}
	if len(k.Brokers) > 0 {
		return g.layers.String(k.Brokers[0].name)
	}
	return k.Default
}

// Int returns a numeric config. The group's own value is clamped to the broker's bounds, which may have changed since it was set.
func (g GroupValues) Int(name string) int64 {
	n, _ := strconv.ParseInt(g.String(name), 10, 64)
	if _, own := g.overrides.Get(name); !own {
		return n
	}
	least, most := g.layers.groupBounds(name)
	return min(max(n, least), most)
}

// Overrides reports whether the group has its own value of a config.
func (g GroupValues) Overrides(name string) bool {
	_, own := g.overrides.Get(name)
	return own
}

// Bool returns a Boolean config.
func (g GroupValues) Bool(name string) bool { return g.String(name) == "true" }

// List returns the elements of a list.
func (g GroupValues) List(name string) []string { return split(g.String(name)) }

// Duration returns a config in milliseconds.
func (g GroupValues) Duration(name string) time.Duration {
	return Duration(g.Int(name), time.Millisecond)
}

// groupBounds returns the broker's bounds for a numeric group config; a missing bound is the extreme of int64.
func (l Layers) groupBounds(name string) (least, most int64) {
	protocol, rest, _ := strings.Cut(name, ".")
	rest = strings.TrimPrefix(rest, "num.")
	bound := func(end string, otherwise int64) int64 {
		if broker := "group." + protocol + end + rest; BrokerKey(broker) != nil {
			return l.Int(broker)
		}
		return otherwise
	}
	return bound(".min.", math.MinInt64), bound(".max.", math.MaxInt64)
}

// CheckGroup validates the combination of a group's configs: each must be within the broker's bounds, and each session timeout
// must exceed its heartbeat interval.
func (l Layers) CheckGroup(overrides Values) error {
	for i := range groupKeys {
		if own, ok := overrides.Get(groupKeys[i].Name); ok {
			if why := l.refuseGroupValue(&groupKeys[i], own); why != "" {
				return errors.New(why)
			}
		}
	}
	g := l.Group(overrides)
	isSet := func(name string) bool {
		_, ok := overrides.Get(name)
		return ok
	}
	for _, protocol := range groupProtocols {
		session, heartbeat := protocol+".session.timeout.ms", protocol+".heartbeat.interval.ms"
		if (isSet(session) || isSet(heartbeat)) && g.Int(session) <= g.Int(heartbeat) {
			return fmt.Errorf("%s must be greater than %s", session, heartbeat)
		}
	}
	if first, most := g.Int(shareBackoff), g.Int(shareBackoffMax); first > most {
		return fmt.Errorf("%s (%d) must be less than or equal to %s (%d)", shareBackoff, first, shareBackoffMax, most)
	}
	return nil
}

// refuseGroupValue returns, in Kafka's words, why a group cannot have a canonical value, or "".
func (l Layers) refuseGroupValue(k *Key, value string) string {
	switch {
	case k.Name == DeadLetterTopic && strings.HasPrefix(value, "__"):
		return k.Name + ": DLQ topic name must not start with '__'"
	case k.Name == streamsAssignor && value != "sticky":
		return fmt.Sprintf("%s '%s' is not a registered task assignor. Registered assignors are: [sticky].", k.Name, value)
	case k.Kind != Int:
		return ""
	}
	n, _ := strconv.ParseInt(value, 10, 64)
	switch least, most := l.groupBounds(k.Name); {
	case least <= n && n <= most:
		return ""
	case least == math.MinInt64:
		return fmt.Sprintf("%s must be less than or equal to %d", k.Name, most)
	case most == math.MaxInt64:
		return fmt.Sprintf("%s must be greater than or equal to %d", k.Name, least)
	default:
		return fmt.Sprintf("%s must be in the range %d to %d inclusive.", k.Name, least, most)
	}
}

// groupConflicts describes the broker configs of groups that cannot work.
func (l Layers) groupConflicts() []string {
	var found []string
	for _, protocol := range groupProtocols {
		heartbeat, session := "group."+protocol+".heartbeat.interval.ms", "group."+protocol+".session.timeout.ms"
		if l.Int(heartbeat) >= l.Int(session) {
			found = append(found, fmt.Sprintf("%s=%d must be less than %s=%d: members would expire between heartbeats",
				heartbeat, l.Int(heartbeat), session, l.Int(session)))
		}
		for _, of := range []string{"assignment.interval.ms", "heartbeat.interval.ms", "session.timeout.ms"} {
			found = l.appendIfGreater(found, "group."+protocol+".min."+of, "group."+protocol+".max."+of, "no value would be valid for a group")
		}
	}
	found = l.appendIfGreater(found, "group.streams.num.standby.replicas", "group.streams.max.standby.replicas", "the default would exceed the maximum")
	for _, only := range [][3]string{{"group.share.assignors", "simple", simpleAssignorClass}, {"group.streams.assignors", "sticky", stickyAssignorClass}} {
		if value := l.String(only[0]); value != only[1] && value != only[2] {
			found = append(found, fmt.Sprintf("%s=%s: only %s is supported", only[0], cmp.Or(value, `""`), only[1]))
		}
	}
	if !l.RebalanceProtocol("classic") {
		found = append(found, rebalanceProtocols+" lacks classic: the classic protocol cannot be disabled")
	}
	return found
}
