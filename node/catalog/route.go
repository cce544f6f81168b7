package catalog

import (
	"millrace/internal/base/legacytext"
	"millrace/internal/base/level"
)

// RouteConfig is the topic config that chooses a Route.
const RouteConfig = "replication.route"

// DefaultRouteConfig is the cluster-wide broker config for the topics without RouteConfig.
const DefaultRouteConfig = "default." + RouteConfig

// RouteReason is the recorded reason of the reassignments that follow a change of RouteConfig.
const RouteReason = legacytext.RouteReason

// RouteLimited, followed by a topic's ID, names a document of level 9. While it exists, RouteBucket means RouteMixed for that
// topic. LimitedReason is the recorded reason of the reassignments that follow.
const (
	RouteLimited  = "route/limited/"
	LimitedReason = legacytext.LimitedReason
)

// Route is how the followers of a shard get their records. The entries of a shard are ordered, so one that waits for the
// bucket delays all later ones. Partitions with different routes therefore never share a shard.
type Route uint8

// The numbers are stored in the catalog.
const (
	// RouteLink feeds all followers over the links between brokers.
	RouteLink Route = iota
	// RouteMixed feeds the followers that an acknowledgement needs over links, and those in other zones beyond them through
	// the bucket.
	RouteMixed
	// RouteBucket feeds all followers in other zones through the bucket.
	RouteBucket
)

// String returns the value of RouteConfig.
func (r Route) String() string { return [...]string{"link", "mixed", "bucket"}[r] }

// RouteOf returns the route that a topic's configs ask for, or the cluster's default.
func (i *Image) RouteOf(t *Topic) Route {
	if value, set := t.Configs.Get(RouteConfig); set {
		return parseRoute(value)
	}
	if IsInternal(t.Name) || t.Name == SchemasTopic {
		return RouteLink
	}
	return i.DefaultRoute()
}

// DefaultRoute returns the value of DefaultRouteConfig. Older releases store that name, and ignore it.
func (i *Image) DefaultRoute() Route {
	value, set := i.Configs(ResourceBroker, "").Get(DefaultRouteConfig)
	if !set || i.Level() < level.Nine {
		return RouteLink
	}
	return parseRoute(value)
}

func parseRoute(value string) Route {
	switch value {
	case RouteMixed.String():
		return RouteMixed
	case RouteBucket.String():
		return RouteBucket
	}
	return RouteLink
}

// LatencyLimited reports whether a topic asks for RouteBucket, and gets RouteMixed for the sake of its producers.
func (i *Image) LatencyLimited(t *Topic) bool {
	return i.RouteOf(t) == RouteBucket && i.HasDocument(RouteLimited+t.ID.String())
}

// routeFor returns the route of the shard that should have a partition. Without followers there is nothing to route.
func (i *Image) routeFor(t *Topic, replicas []int32) Route {
	switch {
	case i.Level() < level.Eight || len(replicas) == 1:
		return RouteLink
	case i.LatencyLimited(t):
		return RouteMixed
	}
	return i.RouteOf(t)
}

// Misrouted reports whether a partition is in a shard with another route than its topic should have.
func Misrouted(i *Image, t *Topic, p *Partition) bool {
	s, ok := i.Shard(p.Shard)
	return ok && s.Route != i.routeFor(t, p.Replicas)
}

func getRoute(r *reader) Route {
	route := Route(r.Byte())
	if route > RouteBucket {
		r.Bad = true
		return RouteLink
	}
	return route
}
