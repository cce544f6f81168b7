package rehearsal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
)

const (
	replicationFactor = 3
	// maxBatchBytes keeps a batch within the default of max.message.bytes.
	maxBatchBytes = 1_000_000
	// minSegmentBytes is the lowest valid segment.bytes.
	minSegmentBytes = 1 << 20
	// minStored gives the scenarios that work on Plan.Stored a few closed segments.
	minStored = 8e6
)

// Plan describes a cluster and its load. Sizes count the bytes of records once, before replication.
type Plan struct {
	Seed     uint64
	Hardware sim.Hardware
	// RoundTrip is the network's latency between any two machines.
	RoundTrip time.Duration
	// Cores only determines the brokers' concurrency, since CPU time is not modelled.
	Brokers, Cores, Partitions int
	// Stored is the size of the topic before the load starts. Retention, if not 0, limits its size.
	Stored, Retention int64
	// Rate is what the producers write per second together. Record and Batch are the sizes in which they write it.
	Rate, Record, Batch int64
	// Consumers is the number of consumers that follow the end of each partition.
	Consumers int
	// Throttle, if not 0, is follower.replication.throttled.rate for all replicas.
	Throttle int64
	// Calm is the length of that scenario, and Outage the downtime in that one. Timeout limits each scenario.
	Calm, Outage, Timeout time.Duration
}

// DefaultPlan returns a plan whose scenarios fit in 8 GB of memory.
func DefaultPlan() Plan {
	return Plan{
		Seed: 1, RoundTrip: time.Millisecond, Brokers: 3, Cores: 8, Partitions: 24,
		Stored: 200e6, Rate: 5e6, Record: 1000, Batch: 16_000, Consumers: 1,
		Calm: 10 * time.Second, Outage: 20 * time.Second, Timeout: 10 * time.Minute,
	}
}

// Check returns an error if the plan cannot run the scenario. It names fields as a plan file does.
func (p Plan) Check(scenario string) error {
	if !slices.Contains(Scenarios(), scenario) {
		return fmt.Errorf("unknown scenario %q; the scenarios are %s", scenario, strings.Join(Scenarios(), ", "))
	}
	if _, err := p.Hardware.Resolve(); err != nil {
		return err
	}
	err := errors.Join(
		within("brokers", p.Brokers, replicationFactor, 30),
		within("cores", p.Cores, 1, 256),
		within("partitions", p.Partitions, 1, 2000),
		within("consumers", p.Consumers, 0, 10),
		within("stored", p.Stored, 0, 1e16),
		within("record", p.Record, minRecordBytes, maxBatchBytes),
		within("batch", p.Batch, 1, maxBatchBytes),
		within("round-trip", p.RoundTrip, 0, 200*time.Millisecond),
		within("timeout", p.Timeout, time.Second, 24*time.Hour),
		within("calm", p.Calm, time.Second, 24*time.Hour),
		within("outage", p.Outage, time.Second, 24*time.Hour),
	)
	if err != nil {
		return err
	}
	if err := within("rate", p.Rate, p.BatchBytes(), 100_000*p.BatchBytes()); err != nil {
		return fmt.Errorf("%w, which is 1 to 100,000 batches a second", err)
	}
	if p.Calm%time.Second != 0 {
		return errors.New("calm must be a whole number of seconds")
	}
	if p.Retention != 0 && p.Retention < max(p.Stored, int64(p.Partitions)*minSegmentBytes) {
		return errors.New("retention must be at least stored, and at least 1MiB for each partition")
	}
	if p.Stored < minStored && slices.Contains([]string{Replay, Compaction, Greedy}, scenario) {
		return fmt.Errorf("the scenario %s needs stored to be at least 8MB", scenario)
	}
	if p.fixedTime(scenario) >= p.Timeout {
		return fmt.Errorf("%s must be shorter than the timeout of %v", scenario, p.Timeout)
	}
	return nil
}

func within[T ~int | ~int64](name string, value, low, high T) error {
	if value < low || value > high {
		return fmt.Errorf("%s is %v; it must be between %v and %v", name, value, low, high)
	}
	return nil
}

func (p Plan) batchRecords() int64 { return max(1, p.Batch/p.Record) }

// BatchBytes returns the size of a batch, which is a whole number of records.
func (p Plan) BatchBytes() int64 { return p.batchRecords() * p.Record }

// fixedTime returns the part of a scenario's length that the plan states.
func (p Plan) fixedTime(scenario string) time.Duration {
	switch scenario {
	case Calm:
		return p.Calm
	case Outage:
		return p.Outage
	}
	return 0
}

// Memory estimates the bytes that a run of a valid plan needs, most of which are the contents of its disks. A run
// needs more if its maintenance is slow, so the caller also has to watch it; see [Options.Interrupt].
func (p Plan) Memory(scenario string) int64 {
	const (
		perBroker     = 400e6 // the WAL, the caches and the buffers
		spareCapacity = 1.3   // of the slices that hold the files
	)
	length := warmUp + p.fixedTime(scenario)
	if scenario != Calm {
		length += 10 * time.Second
	}
	data := float64(p.Stored) + float64(p.Rate)*length.Seconds()
	if p.Retention > 0 {
		data = min(data, 2*float64(p.Retention)) // only closed segments are deleted, and only after a checkpoint
	}
	brokers := p.Brokers
	switch scenario {
	case Compaction, Greedy:
		data += float64(p.Stored)
	case Join, Drain:
		brokers++
	}
	return int64(data*replicationFactor*spareCapacity) + int64(brokers)*perBroker
}
