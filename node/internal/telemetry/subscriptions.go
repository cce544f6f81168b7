package telemetry

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
)

const (
	defaultInterval = 5 * time.Minute
	allMetrics      = "*"
)

// subscriptions are the parsed subscriptions of one version of the catalog's config resources.
type subscriptions struct {
	of   ordered.Map[ordered.String, *catalog.Resource]
	list []subscription
}

type subscription struct {
	match    []config.ClientMatch
	prefixes []string
	interval time.Duration
}

// identity describes a client instance.
type identity struct {
	id                                          wire.UUID
	user, client, software, version, host, port string
}

// demand is what all subscriptions together ask of one client instance.
type demand struct {
	id       int32
	prefixes []string
	interval time.Duration
}

func identify(c *core.Request, id wire.UUID) *identity {
	remote := c.Connection.RemoteAddr
	return &identity{
		id: id, user: c.Principal.User(), client: c.ClientID, host: c.Principal.Host, port: remote[strings.LastIndexByte(remote, ':')+1:],
		software: cmp.Or(c.Client.SoftwareName, "unknown"), version: cmp.Or(c.Client.SoftwareVersion, "unknown"),
	}
}

// selected returns the value that a selector of the config "match" refers to.
func (who *identity) selected(selector string) string {
	switch selector {
	case "client_instance_id":
		return who.id.String()
	case "client_id":
		return who.client
	case "client_software_name":
		return who.software
	case "client_software_version":
		return who.version
	case "client_source_address":
		return who.host
	}
	return who.port
}

// current returns the subscriptions of the local catalog. Any task may replace the cache: an outdated one is only parsed again.
func (s *Service) current() *subscriptions {
	resources := s.broker.Store.Catalog().Resources
	if cached := s.subscriptions.Load(); cached.of == resources {
		return cached
	}
	parsed := &subscriptions{of: resources}
	for _, r := range resources.All {
		if r.Type != catalog.ResourceClientMetrics {
			continue
		}
		if sub, ok := parseSubscription(r.Configs); ok {
			parsed.list = append(parsed.list, sub)
		}
	}
	s.subscriptions.Store(parsed)
	return parsed
}

// parseSubscription returns false for an invalid match. Configs are validated when they are set, so that is only a precaution.
func parseSubscription(values config.Values) (subscription, bool) {
	text := func(name string) string {
		v, _ := values.Get(name)
		return v
	}
	match, err := config.ParseMatch(text("match"))
	ms, _ := strconv.ParseInt(text("interval.ms"), 10, 32)
	return subscription{match, config.SplitList(text("metrics")), cmp.Or(time.Duration(ms)*time.Millisecond, defaultInterval)}, err == nil
}

// demand merges the subscriptions that match a client: all their metrics, at the shortest of their intervals.
func (s *subscriptions) demand(who *identity) demand {
	var d demand
	for _, sub := range s.list {
		if !slices.ContainsFunc(sub.match, func(m config.ClientMatch) bool { return !m.Matches(who.selected(m.Selector)) }) {
			d.prefixes, d.interval = append(d.prefixes, sub.prefixes...), min(cmp.Or(d.interval, sub.interval), sub.interval)
		}
	}
	slices.Sort(d.prefixes)
	if d.prefixes = slices.Compact(d.prefixes); slices.Contains(d.prefixes, allMetrics) {
		d.prefixes = []string{allMetrics}
	}
	d.interval = cmp.Or(d.interval, defaultInterval)
	d.id = int32(crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %q %d", who.id, d.prefixes, d.interval.Milliseconds())))
	return d
}

// covers reports whether a metric was asked for.
func (d *demand) covers(name string) bool {
	return slices.ContainsFunc(d.prefixes, func(prefix string) bool { return strings.HasPrefix(name, strings.TrimSuffix(prefix, allMetrics)) })
}
