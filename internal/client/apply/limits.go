package apply

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/node/config"
)

const (
	perAddress          = "max.connections.per.ip"
	perAddressOverrides = perAddress + ".overrides"
	connectionRate      = "max.connection.creation.rate"
)

// rateFloors are the rates below which the requests of a run can time out. The client opens up to five connections to a broker.
var rateFloors = map[string]float64{
	connectionRate: 5, "connection_creation_rate": 5, "producer_byte_rate": 100_000, "consumer_byte_rate": 100_000, "request_percentage": 1,
}

var listenerPrefix = regexp.MustCompile(`^listener\.name\.[^.]+\.`)

// markLimits marks the connection limits and quotas that can lock the caller out. The caller knows neither its address as the
// brokers see it nor how many connections are open, so every lower limit on their number counts.
func (c *Cluster) markLimits(p *Plan) {
	planned := p.brokerChanges()
	for _, ch := range p.Changes {
		restricts := func(broker string) bool {
			applies := ch.Name == allBrokers || ch.Name == broker
			return applies && p.state.restrictsConnections(broker, ch.Key, planned)
		}
		switch {
		case ch.Kind == kindBroker && slices.ContainsFunc(p.state.brokers, restricts):
			ch.Lockout = "a lower connection limit can keep the caller from connecting"
		case ch.Kind == kindQuota && c.throttlesCaller(p.state, ch):
			ch.Lockout = fmt.Sprintf("a quota below %s can make the caller's requests time out", formatLimit(rateFloors[ch.Key]))
		}
	}
}

// belowFloor assumes the worst of a value that is unknown.
func belowFloor(key, value string) bool {
	rate, _ := strconv.ParseFloat(value, 64)
	return rate < rateFloors[key]
}

func (s *state) restrictsConnections(broker, key string, planned map[ID]*Change) bool {
	before, after := s.effective(broker, key, nil), s.effective(broker, key, planned)
	switch listenerPrefix.ReplaceAllString(key, "") {
	case "max.connections", perAddress:
		return config.Lowers(before, after)
	case connectionRate:
		return config.Lowers(before, after) && belowFloor(connectionRate, after)
	case perAddressOverrides:
		othersBefore, othersAfter := s.effective(broker, perAddress, nil), s.effective(broker, perAddress, planned)
		return after == config.UnknownValue || slices.ContainsFunc(slices.Concat(config.SplitList(before), config.SplitList(after)), func(override string) bool {
			address, _ := splitOverride(override)
			return config.Lowers(limitOf(address, before, othersBefore), limitOf(address, after, othersAfter))
		})
	}
	return false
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

func (c *Cluster) throttlesCaller(s *state, ch *Change) bool {
	if ch.item != nil {
		return belowFloor(ch.Key, ch.item.value) && c.mayBeCaller(ch.item.entity)
	}
	if !c.mayBeCaller(ch.found.entity) {
		return false
	}
	for id, f := range s.items { // another quota takes the place of a deleted one
		if id.Kind == kindQuota && id.Key == ch.Key && id != ch.ID && belowFloor(id.Key, f.value) && c.mayBeCaller(f.entity) {
			return true
		}
	}
	return false
}

func (c *Cluster) mayBeCaller(entity []admin.QuotaEntity) bool {
	return !slices.ContainsFunc(entity, func(part admin.QuotaEntity) bool {
		switch {
		case part.Name == nil:
			return false
		case part.Type == "user":
			return c.Caller.Principal != "" && c.Caller.Principal != "User:"+*part.Name
		case part.Type == "client-id":
			return c.Admin.Kafka.OptValue(kgo.ClientID) != *part.Name
		}
		return false
	})
}
