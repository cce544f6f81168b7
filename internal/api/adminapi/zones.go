package adminapi

// CallZones returns one broker's traffic by topic and zone since its start.
const CallZones Call[struct{}, ZoneReport] = "zones.report"

// ZoneReport has the counters of one broker. Each byte is counted by one broker only.
type ZoneReport struct {
	// Zone is the broker's rack. Without one it counts nothing, and the other fields are empty.
	Zone string `json:"zone,omitempty"`
	// Incarnation changes when the counters start again from zero.
	Incarnation string `json:"incarnation,omitempty"`
	// Seconds is how long the broker has counted.
	Seconds float64     `json:"seconds,omitempty"`
	Topics  []ZoneTopic `json:"topics,omitempty"`
	// Other is protocol overhead, and the traffic of the cluster metadata, of snapshots, of deleted topics, and of topics beyond the broker's limit.
	Other    ZoneTraffic    `json:"other,omitzero"`
	Requests BucketRequests `json:"requests,omitzero"`
	Route    RouteModel     `json:"route,omitzero"`
}

// ZoneTopic is the traffic of a topic on one broker.
type ZoneTopic struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Route is the topic's replication.route.
	Route string `json:"route"`
	// LatencyLimited is set while the topic gets the route mixed, because the bucket's latency limits its producers.
	LatencyLimited bool `json:"latencyLimited,omitempty"`
	ZoneTraffic
	// Mixed and Bucket say what those routes would do with the partitions that the broker leads.
	Mixed  RouteShare `json:"mixed,omitzero"`
	Bucket RouteShare `json:"bucket,omitzero"`
}

// RouteShare is the part of a topic's replication that a route can send through the bucket.
type RouteShare struct {
	// Share is a fraction of the bytes for followers in other zones.
	Share float64 `json:"share"`
	// Followers is the average number of followers that download each uploaded byte.
	Followers float64 `json:"followers"`
}

// RouteModel has the parameters from which the requests of a route can be estimated.
type RouteModel struct {
	// An object is uploaded after LingerSeconds, or when it has ObjectBytes.
	LingerSeconds float64 `json:"lingerSeconds"`
	ObjectBytes   int64   `json:"objectBytes"`
	// MinBytesPerSecond is the rate of bytes for followers in other zones below which the broker stays on links.
	MinBytesPerSecond float64 `json:"minBytesPerSecond"`
	// Readers is the number of brokers in other zones that follow this one.
	Readers int `json:"readers"`
}

// ZoneTraffic is traffic by cause.
type ZoneTraffic struct {
	Replication ZoneBytes `json:"replication"`
	Repair      ZoneBytes `json:"repair"`
	Producers   ZoneBytes `json:"producers"`
	Consumers   ZoneBytes `json:"consumers"`
}

// ZoneBytes divides bytes by their path.
type ZoneBytes struct {
	CrossZone int64 `json:"crossZone"`
	SameZone  int64 `json:"sameZone"`
	// Unknown bytes may or may not have crossed zones: the zone of the client or peer is not known.
	Unknown int64 `json:"unknown"`
	// Bucket bytes reached a follower through the object store. They count once for each follower.
	Bucket int64 `json:"bucket"`
}

// BucketRequests counts the requests of replication routes. Those of tiered storage, backups and tables are not included.
type BucketRequests struct {
	Put    int64 `json:"put"`
	Get    int64 `json:"get"`
	Delete int64 `json:"delete"`
	List   int64 `json:"list"`
}

// Add adds sign times other.
func (t *ZoneTraffic) Add(other ZoneTraffic, sign int64) {
	t.Replication.add(other.Replication, sign)
	t.Repair.add(other.Repair, sign)
	t.Producers.add(other.Producers, sign)
	t.Consumers.add(other.Consumers, sign)
}

// Sum returns the bytes of all causes.
func (t ZoneTraffic) Sum() (sum ZoneBytes) {
	for _, b := range []ZoneBytes{t.Replication, t.Repair, t.Producers, t.Consumers} {
		sum.add(b, 1)
	}
	return sum
}

func (b *ZoneBytes) add(other ZoneBytes, sign int64) {
	b.CrossZone += sign * other.CrossZone
	b.SameZone += sign * other.SameZone
	b.Unknown += sign * other.Unknown
	b.Bucket += sign * other.Bucket
}

// Add adds sign times other.
func (r *BucketRequests) Add(other BucketRequests, sign int64) {
	r.Put += sign * other.Put
	r.Get += sign * other.Get
	r.Delete += sign * other.Delete
	r.List += sign * other.List
}
