package rehearsal

import "time"

// Report has the figures of one scenario. Times count from its first step.
type Report struct {
	Scenario string        `json:"scenario"`
	Duration time.Duration `json:"duration_ns"`
	// Failover covers the batches that waited for a new leader because the scenario stopped theirs. Latency covers
	// all others.
	Latency  Latency `json:"latency"`
	Failover Latency `json:"failover"`
	// Redundancy is the longest time from a broker's restart until every partition had all replicas in sync. It is 0
	// if the scenario restarts no broker.
	Redundancy time.Duration `json:"redundancy_ns"`
	Volumes    []Volume      `json:"volumes"`
	Seconds    []Second      `json:"seconds"`
	Events     []Event       `json:"events,omitempty"`
	// Warnings say why the real event may cost more than this one has.
	Warnings []string `json:"warnings,omitempty"`
	// Records counts all acknowledged records. The final read has checked those that were not deleted.
	Records int64  `json:"records"`
	Hash    string `json:"hash"`
}

// Latency summarizes the times from when batches were due until they were acknowledged.
type Latency struct {
	Batches int           `json:"batches"`
	P50     time.Duration `json:"p50_ns"`
	P99     time.Duration `json:"p99_ns"`
	Max     time.Duration `json:"max_ns"`
	// Pause is the longest time for which a partition had records waiting and acknowledged none.
	Pause time.Duration `json:"pause_ns"`
}

// Second has the figures of one second. Latencies belong to the second in which their batches were due, and Bytes to
// that of the acknowledgement.
type Second struct {
	Latency  Latency `json:"latency"`
	Failover Latency `json:"failover"`
	Bytes    int64   `json:"bytes"`
	// UnderReplicated is the highest number of partitions that lacked an in-sync replica.
	UnderReplicated int `json:"under_replicated"`
}

// Volume is the use of one broker's volume.
type Volume struct {
	Broker int          `json:"broker"`
	Use    map[Work]Use `json:"use"`
}

// Use is what one kind of work has taken of a volume.
type Use struct {
	Read       int64 `json:"read_bytes"`
	Written    int64 `json:"written_bytes"`
	Operations int64 `json:"operations"`
	// Busy is the time for which it occupied the volume. BySecond divides that among Report.Seconds.
	Busy     time.Duration   `json:"busy_ns"`
	BySecond []time.Duration `json:"busy_by_second_ns"`
}

// Event is a step of a scenario.
type Event struct {
	At   time.Duration `json:"at_ns"`
	What string        `json:"what"`
}
