package changecheck

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"millrace/node/config"
)

const (
	maxConnections      = "max.connections"
	perAddress          = "max.connections.per.ip"
	perAddressOverrides = perAddress + ".overrides"
	connectionRate      = "max.connection.creation.rate"
)

var listenerPrefix = regexp.MustCompile(`^listener\.name\.[^.]+\.`)

// limit returns the config's name without a listener's prefix.
func (ch *Config) limit() string { return listenerPrefix.ReplaceAllString(ch.ID.Key, "") }

func (ch *Config) limitsConnections() bool {
	limits := []string{maxConnections, perAddress, perAddressOverrides, connectionRate}
	return ch.ID.Kind == KindBroker && slices.Contains(limits, ch.limit())
}

// restrictsConnections reports whether a change can keep the caller from connecting to a broker.
func (c *Checker) restrictsConnections(ctx context.Context, v *configView, ch *Config) bool {
	return ch.limitsConnections() && slices.ContainsFunc(v.Brokers(), func(broker string) bool {
		if ch.ID.Name != AllBrokers && ch.ID.Name != broker {
			return false
		}
		return slices.ContainsFunc(v.limitTransitions(broker, ch), func(t Transition) bool {
			return config.Lowers(t.Before, t.After) && !c.suffices(ctx, broker, ch.limit(), t.After)
		})
	})
}

// limitTransitions returns the effect of a change on a limit, or on that of each address which an override names.
func (v *configView) limitTransitions(broker string, ch *Config) (all []Transition) {
	of := func(key string) Transition {
		return Transition{v.effective(broker, key, nil), v.effective(broker, key, v.planned)}
	}
	t := of(ch.ID.Key)
	if ch.limit() != perAddressOverrides || t.After == config.UnknownValue {
		return []Transition{t}
	}
	others := of(perAddress)
	for _, override := range slices.Concat(config.SplitList(t.Before), config.SplitList(t.After)) {
		address, _ := splitOverride(override)
		all = append(all, Transition{limitOf(address, t.Before, others.Before),
			limitOf(address, t.After, others.After)})
	}
	return all
}

// spareConnections is what a limit must leave beyond twice a broker's open connections.
const spareConnections = 20

// suffices reports whether a limit is known to admit the caller. All open connections may come from its address.
func (c *Checker) suffices(ctx context.Context, broker, name, value string) bool {
	limit, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil {
		return false
	}
	if name == connectionRate {
		return float64(limit) >= rateFloors[connectionRate]
	}
	id, err := strconv.ParseInt(broker, 10, 32)
	if err != nil {
		return false
	}
	open, known := c.Admin.OpenConnections(ctx, int32(id))
	return known && limit >= 2*open+spareConnections
}

// splitOverride splits ADDRESS:COUNT, whose address may have colons.
func splitOverride(override string) (address, count string) {
	i := strings.LastIndexByte(override, ':')
	return strings.TrimSpace(override[:max(i, 0)]), override[i+1:]
}

// limitOf returns the last override of an address, or else the given limit.
func limitOf(address, overrides, limit string) string {
	for _, override := range config.SplitList(overrides) {
		if named, count := splitOverride(override); named == address {
			limit = count
		}
	}
	return limit
}
