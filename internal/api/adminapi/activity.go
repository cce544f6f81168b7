package adminapi

import "time"

// CallActivity returns one broker's recent history, and the traffic and consumers of topics.
const CallActivity Call[ActivityRequest, ActivityReport] = "activity.report"

// ActivityRequest selects the parts of an ActivityReport.
type ActivityRequest struct {
	// History asks for the samples and faults. With a Group, the samples have that group's lag and nothing else.
	History bool    `json:"history"`
	Group   *string `json:"group,omitempty"`
	// Load asks for sizes and traffic: in total, and for Topics, or with AllTopics for every topic that has any.
	Load      bool     `json:"load,omitempty"`
	Topics    []string `json:"topics,omitempty"`
	AllTopics bool     `json:"allTopics,omitempty"`
	// Consumers asks for the groups of Topics, Lag for all groups that have lag or may have.
	Consumers bool `json:"consumers,omitempty"`
	Lag       bool `json:"lag,omitempty"`
	// Clients asks for the metrics that the members of a group have pushed to this broker.
	Clients *TelemetryQuery `json:"clients,omitempty"`
}

// ActivityReport is one broker's response. It omits what the principal may not see: totals, sizes and traffic need DESCRIBE on the cluster,
// and every topic and group needs DESCRIBE on itself.
type ActivityReport struct {
	Samples []ActivitySample `json:"samples,omitempty"`
	// Faults has the Unix milliseconds since which each fault is seen. Its key is a problem's kind, followed by a broker if it has one.
	Faults map[string]int64 `json:"faults,omitempty"`
	// Spread has, for the kinds of faults that affect shards, since when the last of the affected ones has had it.
	Spread map[string]int64 `json:"spread,omitempty"`
	// Total is nil unless the load was asked for and may be seen. Measured is set if it and Topics have rates.
	Total    *ActivityLoad           `json:"total,omitempty"`
	Measured bool                    `json:"measured,omitempty"`
	Topics   map[string]ActivityLoad `json:"topics,omitempty"`
	// Unstable are the first topics in which a transaction is open.
	Unstable []string `json:"unstable,omitempty"`
	// Consumers are by topic, with their lag in that topic.
	Consumers map[string][]GroupLag `json:"consumers,omitempty"`
	Lag       []GroupLag            `json:"lag,omitempty"`
	// LagIncomplete is set if a group that Lag omits may have lag: there are too many, or a coordinator is loading.
	LagIncomplete bool              `json:"lagIncomplete,omitempty"`
	Clients       []TelemetryClient `json:"clients,omitempty"`
	// Queues is set only by InvokeActivity.
	Queues *QueueReport `json:"queues,omitempty"`
}

// StuckCompactions summarizes the partitions of a broker whose compaction is due and cannot finish.
type StuckCompactions struct {
	Partitions int `json:"partitions"`
	// Example is the one that has been stuck the longest, and Since when that began, in Unix milliseconds.
	Example string `json:"example"`
	Since   int64  `json:"since"`
	// Error is the cause. If it is empty, NeededBytes more must be free.
	Error       string `json:"error,omitempty"`
	NeededBytes int64  `json:"neededBytes,omitempty"`
}

// ActivitySample is a broker's totals at one time. Counters count from the broker's start.
type ActivitySample struct {
	// At is in Unix milliseconds.
	At int64 `json:"at"`
	// Produced and Fetched count bytes.
	Produced int64 `json:"produced"`
	Fetched  int64 `json:"fetched"`
	// Latency counts Produce requests. Element i has those below 2^(FirstBucket+i) ns.
	Latency []int64 `json:"latency"`
	// DiskBytes is the size of the file system, or 0 if it is unknown.
	DiskBytes int64 `json:"diskBytes"`
	FreeBytes int64 `json:"freeBytes"`
	// LagRecords and LagSeconds are the sum and the maximum over the groups that this broker coordinates, or those of the queried
	// group. They are -1 if unknown.
	LagRecords int64   `json:"lagRecords"`
	LagSeconds float64 `json:"lagSeconds"`
	// Brokers is the number of live brokers. A total over fewer lacks the samples of one that has stopped since.
	Brokers int `json:"brokers,omitempty"`
	// Coordinators is the number of partitions of __consumer_offsets that the lag is about: all, or that of the queried
	// group. Coordinated is the number of those whose groups this broker has measured.
	Coordinators int `json:"coordinators,omitempty"`
	Coordinated  int `json:"coordinated,omitempty"`
}

// ActivityLoad is the size and traffic of some partitions on one broker.
type ActivityLoad struct {
	// Bytes is the size of all replicas here, LedBytes that of the partitions that are led from here.
	Bytes    int64 `json:"bytes,omitempty"`
	LedBytes int64 `json:"ledBytes,omitempty"`
	// Produced and Fetched are bytes per second, Records the produced records per second.
	Produced float64 `json:"produced,omitempty"`
	Fetched  float64 `json:"fetched,omitempty"`
	Records  float64 `json:"records,omitempty"`
	// Leads counts the partitions that are led from here, Busy those of them that receive at least 1 KB/s, and Unstable those in
	// which a transaction is open.
	Leads    int `json:"leads,omitempty"`
	Busy     int `json:"busy,omitempty"`
	Unstable int `json:"unstable,omitempty"`
}

// Add adds the load of other partitions.
func (l *ActivityLoad) Add(o ActivityLoad) {
	l.Bytes, l.LedBytes, l.Leads, l.Busy, l.Unstable = l.Bytes+o.Bytes, l.LedBytes+o.LedBytes, l.Leads+o.Leads, l.Busy+o.Busy, l.Unstable+o.Unstable
	l.Produced, l.Fetched, l.Records = l.Produced+o.Produced, l.Fetched+o.Fetched, l.Records+o.Records
}

// GroupLag is a group's lag over several partitions: the sum of the records, and the age of the oldest in seconds.
type GroupLag struct {
	Group   string  `json:"group"`
	Records int64   `json:"records"`
	Seconds float64 `json:"seconds"`
	// Incomplete is set if the lag of some partitions is unknown, and so is not included.
	Incomplete bool `json:"incomplete,omitempty"`
}

// TelemetryQuery asks for the metrics of a group's members.
type TelemetryQuery struct {
	Group string `json:"group"`
	// ClientIDs are those of the members. They select consumers that do not name their group in their pushes.
	ClientIDs []string `json:"clientIds,omitempty"`
}

// TelemetryClient is the latest push of a client instance.
type TelemetryClient struct {
	Instance string `json:"instance"`
	Client   string `json:"client"`
	Host     string `json:"host"`
	Software string `json:"software"`
	// Member is the member id that the client has reported, if any.
	Member string `json:"member,omitempty"`
	// At is the time of the push in Unix milliseconds.
	At      int64            `json:"at"`
	Metrics []TelemetryValue `json:"metrics"`
}

// TelemetryValue is one series, with its name in /metrics.
type TelemetryValue struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Value  float64           `json:"value"`
}

const (
	// ActivityInterval is the longest time between two samples of a broker that keeps a history.
	ActivityInterval = 15 * time.Second
	// ActivityFirstBucket is the exponent of the first bucket of ActivitySample.Latency (16 µs).
	ActivityFirstBucket = 14
)
