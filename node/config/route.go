package config

import (
	"errors"
	"fmt"
)

// Route is the topic config that chooses how replicas are fed. The others are broker configs of the route through the bucket.
const (
	Route            = "replication.route"
	DefaultRoute     = "default.replication.route"
	RouteURL         = "replication.route.url"
	RouteLinger      = "replication.route.linger.ms"
	RouteTimeout     = "replication.route.timeout.ms"
	RouteObjectBytes = "replication.route.object.bytes"
	RoutePutCost     = "replication.route.put.cost.bytes"
)

var routeTopicKeys = []Key{
	{Name: Route, Kind: String, Removes: Never, unlisted: true, Default: "link", check: oneOf("link", "mixed", "bucket"),
		Brokers: from(DefaultRoute), NotMirrored: "each cluster has its own zones and buckets",
		Doc: "How followers in other zones get the topic's records: link is directly from the leader; mixed is through the bucket for " +
			"those that acknowledgements do not wait for; bucket is through the bucket for all, unless that would limit the producers."},
}

var routeBrokerKeys = []Key{
	{Name: DefaultRoute, Kind: String, unlisted: true, Default: "link", check: oneOf("link", "mixed", "bucket"),
		Doc: forTopics + "replication.route. It can be set only at runtime, and for the whole cluster. Internal topics and _schemas ignore it."},
	{Name: RouteURL, Kind: String, Removes: Never, Null: true, Fixed: true, unlisted: true,
		Doc: "Object store for topics whose replication.route is mixed or bucket, written like remote.storage.url. " +
			"It may be an S3 Express directory bucket. The default is remote.storage.url. All brokers must name the same one."},
	{Name: RouteLinger, Kind: Long, Removes: Never, Default: "300", Fixed: true, unlisted: true, check: between(1, 5000),
		Doc: "Time for which a broker collects records for one object. More saves requests, and adds latency."},
	{Name: RouteTimeout, Kind: Long, Removes: Never, Default: "1500", Fixed: true, unlisted: true, check: between(10, 10_000),
		Doc: "Time that an upload, and then a follower's download, may take before the records are sent over the link."},
	{Name: RouteObjectBytes, Kind: Int, Removes: Never, Default: "4194304", Fixed: true, unlisted: true, check: between(1, 8<<20),
		Doc: "Size at which an object is uploaded without waiting for replication.route.linger.ms. Under a memory limit it is at most 1/256 of that."},
	{Name: RoutePutCost, Kind: Int, Removes: Never, Default: "262144", Fixed: true, unlisted: true, check: between(1, 4<<20),
		Doc: "Bytes between zones that cost as much as one PUT. Traffic that would save less with each object stays on links."},
}

// checkRoute refuses a route for which the broker has no bucket.
func (l Layers) checkRoute(overrides Values) error {
	route, set := overrides.Get(Route)
	if !set || route == "link" || l.String(RouteURL) != "" || l.String(RemoteURL) != "" {
		return nil
	}
	return fmt.Errorf("%s=%s needs an object store: start the brokers with %s or %s", Route, route, RouteURL, RemoteURL)
}

// errDefaultRoute has its reason in the placement of partitions, which must depend only on the cluster metadata.
var errDefaultRoute = errors.New(DefaultRoute + " cannot be set for one broker: use `millrace config alter brokers --set " + DefaultRoute + "=ROUTE`")

// CheckDefaultRoute validates a new value of DefaultRoute. broker is empty for the cluster-wide default.
func (l Layers) CheckDefaultRoute(broker, route string) error {
	if broker != "" {
		return errDefaultRoute
	}
	return l.checkRoute(Map{Route: route})
}

// routeConflicts is the part of Conflicts that concerns the route through the bucket.
func (l Layers) routeConflicts() (conflicts []string) {
	for _, other := range []string{RemoteURL, BackupURL, TableURL} {
		if overlap(l.String(RouteURL), l.String(other)) {
			conflicts = append(conflicts, RouteURL+" overlaps "+other+": use another bucket or prefix, or leave it out to share "+RemoteURL)
		}
	}
	if (Layers{Static: l.Static}).String(DefaultRoute) != "link" {
		conflicts = append(conflicts, errDefaultRoute.Error())
	}
	if l.Int(RouteObjectBytes) < l.Int(RoutePutCost) {
		conflicts = append(conflicts, RouteObjectBytes+" is less than "+RoutePutCost+", so objects would not pay for their requests")
	}
	return conflicts
}
