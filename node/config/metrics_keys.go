package config

import (
	"fmt"
	"regexp"
	"strings"
)

// MetricsKey returns the named client metrics subscription config (KIP-714), or nil if there is none.
func MetricsKey(name string) *Key { return find(metricsKeys, name) }

// MetricsKeys returns all configs of subscriptions to client metrics, by name.
func MetricsKeys() []Key { return metricsKeys }

// metricsKeys is sorted by name and never changes.
var metricsKeys = []Key{
	{Name: "interval.ms", Kind: Int, Removes: Never, Default: "300000", Doc: "Interval at which clients push their metrics: 100 ms to one hour."},
	{Name: "match", Kind: List, Removes: Never, Default: "", Doc: "Clients that the subscription applies to, as a list of selector=pattern, all of which must match. Empty means all clients."},
	{Name: "metrics", Kind: List, Removes: Never, Default: "", Doc: "Name prefixes of the subscribed metrics, or * for all. Empty means none."},
}

// selectors are what a match of client metrics can look at.
var selectors = map[string]bool{
	"client_instance_id": true, "client_id": true, "client_software_name": true,
	"client_software_version": true, "client_source_address": true, "client_source_port": true,
}

// CheckMetrics validates a config value of a client metrics subscription.
func CheckMetrics(name, value string) error {
	switch name {
	case "interval.ms":
		n, err := MetricsKey(name).Canonical(value)
		if err != nil {
			return err
		}
		if len(n) > 7 || len(n) < 3 || n[0] == '-' || (len(n) == 7 && n > "3600000") {
			return fmt.Errorf("Invalid value %s for %s, interval must be between 100 and 3600000 (1 hour)", n, name)
		}
	case "match":
		for _, condition := range split(value) {
			if strings.Count(condition, "=") > 1 { // ParseMatch accepts it, since older releases have stored it
				return illegalMatch(value, condition)
			}
		}
		_, err := ParseMatch(value)
		return err
	}
	return nil
}

func illegalMatch(value, condition string) error {
	return &Invalid{Name: "match", Value: value, Why: "Illegal client matching pattern: " + condition, bare: true}
}

// ClientMatch is one condition of a subscription's match config.
type ClientMatch struct {
	Selector string
	pattern  *regexp.Regexp
}

// Matches reports whether the pattern matches the whole value.
func (m ClientMatch) Matches(value string) bool {
	at := m.pattern.FindStringIndex(value)
	return at != nil && at[0] == 0 && at[1] == len(value)
}

// ParseMatch parses the match config of a client metrics subscription.
func ParseMatch(value string) ([]ClientMatch, error) {
	var list []ClientMatch
	for _, condition := range split(value) {
		selector, expression, ok := strings.Cut(condition, "=")
		pattern, err := regexp.Compile(strings.TrimSpace(expression))
		if selector = strings.TrimSpace(selector); !ok || err != nil || !selectors[selector] {
			return nil, illegalMatch(value, condition)
		}
		pattern.Longest()
		list = append(list, ClientMatch{selector, pattern})
	}
	return list, nil
}

// DescribeMetrics returns the configs of a client metrics subscription, sorted by name. names selects a
// subset, or all if nil.
func DescribeMetrics(overrides Values, names []string) []Entry {
	var list []Entry
	for i := range metricsKeys {
		k := &metricsKeys[i]
		if !chosen(names, k.Name) {
			continue
		}
		e := Entry{Key: k, Value: &k.Default, Source: DefaultSource}
		if own, ok := overrides.Get(k.Name); ok {
			e.Value, e.Source, e.Settings = &own, MetricsSource, []Setting{{k.Name, own, MetricsSource}}
		}
		list = append(list, e)
	}
	return list
}
