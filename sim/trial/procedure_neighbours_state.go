package trial

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// Only the larger memory limit has a reserve for a partition with many segments. Its floods take twice as long.
	smallStateMemory, largeStateMemory = 8 << 20, 16 << 20
	floodTopic, floodPartitions        = "noisy.flood", 4
	// lastingRefusals is after how many refusals in a row a flood has reached all partitions and coordinators.
	lastingRefusals = 8
)

func stateAbuses() []abuse {
	return []abuse{
		{"tiny segments", 0.5, floodSegments},
		{"many producers", 0.5, floodProducers},
		{"many groups and offsets", 0.5, floodGroups},
		{"many transactional ids", 0.5, floodTransactionalIDs},
	}
}

// flood adds state until that is refused. Each step takes at least some bytes of a broker's memory.
func (x *neighbours) flood(bytes int64, add func(step int) error) {
	limit := int64(len(x.ids)) * x.memory / 4
	for step, held, refusals := 0, int64(0), 0; refusals < lastingRefusals && !x.failed(); step++ {
		if x.attempt(func() error { return add(step) }) {
			refusals++
			continue
		}
		if held, refusals = held+bytes, 0; held > limit {
			x.violate(checks.O24, "the abuse %q has added %d bytes of state, want a refusal below %d",
				x.abuse, held, limit)
		}
	}
}

// outlastFlood checks the quiet team and the health at the limit. The loss of a broker then moves coordinators, so that
// the others may exceed their limits.
func (x *neighbours) outlastFlood() {
	x.addQuietState()
	x.checkHolders()
	if x.d.Chance(0.7) {
		x.disturb(x.addQuietState)
		x.addQuietState()
		x.checkHolders()
	}
}

// checkHolders checks that each warning about state names the noisy team as the largest holder (O24).
func (x *neighbours) checkHolders() {
	noisy := []string{"User:noisy", "namespace noisy.", "topic " + floodTopic}
	q := wire.NewDescribeClusterRequest()
	q.MillraceIncludeHealth = true
	var report health.Report
	x.administer(func(c *client.Client) error {
		return request(c, c.Any(), q, func(a *wire.DescribeClusterResponse) error {
			decoded, err := health.Decode(a.MillraceHealth)
			if err == nil {
				report = *decoded
			}
			return err
		})
	})
	for _, p := range report.Warnings {
		_, holders, _ := strings.Cut(p.Message, "largest holders: ")
		largest, _, _ := strings.Cut(holders, " (")
		if (health.StateFilling.Is(p) || health.CoordinatorFilling.Is(p)) && !slices.Contains(noisy, largest) {
			x.violate(checks.O24, "got the warning %q, want the noisy team as the largest holder", p.Message)
		}
	}
}

// createFloodTopic creates the topic of the floods, and sometimes its namespace. Both may exist.
func (x *neighbours) createFloodTopic() {
	x.createTopic(floodTopic, floodPartitions, "segment.ms", "100")
	if x.d.Chance(0.4) {
		x.declare(adminapi.Namespace{Prefix: "noisy."})
	}
}

// floodRecords floods the partitions with requests of some batches each.
func (x *neighbours) floodRecords(batches int, bytesEach int64, record func(n int64) teamRecord) {
	x.createFloodTopic()
	x.flood(int64(batches)*bytesEach, func(step int) error {
		records := make([]teamRecord, batches)
		for i := range records {
			records[i] = record(int64(step*batches + i))
		}
		return x.noisy.send(floodTopic, int32(step%floodPartitions), records...)
	})
	x.outlastFlood()
}

func floodSegments(x *neighbours) {
	start := x.recordNow(0).timestamp - day.Milliseconds()
	x.floodRecords(20, 800, func(n int64) teamRecord {
		return teamRecord{producer: batch.NoProducer, timestamp: start + 200*n}
	})
}

func floodProducers(x *neighbours) {
	// These records are older than those of floodSegments, so that they keep none of them from starting a segment.
	timestamp := x.recordNow(0).timestamp - 2*day.Milliseconds()
	x.floodRecords(200, 100, func(n int64) teamRecord { return teamRecord{producer: 1<<41 + n, timestamp: timestamp} })
}

func floodGroups(x *neighbours) {
	x.createFloodTopic()
	metadata, groups := strings.Repeat("m", 4000), 0
	commit := func(group int, partition int32) error {
		return x.noisy.c.CommitOffset(fmt.Sprint("noisy-", group), floodTopic, partition, 0, metadata)
	}
	x.flood(int64(len(metadata)), func(step int) error {
		groups = step + 1
		return commit(step, 0)
	})
	if x.d.Chance(0.5) {
		x.flood(int64(len(metadata)), func(step int) error {
			return commit(step%groups, int32(1+step/groups)%floodPartitions)
		})
	}
	x.outlastFlood()
}

func floodTransactionalIDs(x *neighbours) {
	padding := strings.Repeat("-", 1000)
	x.flood(3*int64(len(padding)), func(step int) error {
		return x.noisy.initialize(fmt.Sprint("noisy", padding, step))
	})
	x.outlastFlood()
}
