package trial

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// A cluster is at rest when it stays below the floors for restWindows consecutive windows.
const (
	restWindow  = 10 * time.Second
	restWindows = 3
)

// resource is something that a broker spends.
type resource string

const (
	spentReadBytes      resource = "bytes read from segments"
	spentWrittenBytes   resource = "bytes written to segments"
	spentWALBytes       resource = "bytes of WAL I/O"
	spentProbes         resource = "operations that probe the disk"
	spentSyncs          resource = "syncs"
	spentFileOperations resource = "operations on file names"
	spentMessages       resource = "messages"
	spentMessageBytes   resource = "bytes of messages"
	spentBucketRequests resource = "bucket requests"
	spentOrphanQueries  resource = "queries of the search for orphans"
)

// expense identifies a count of spending. cause is the task, if it is known.
type expense struct {
	node     string
	resource resource
	cause    string
}

// spending counts what the nodes spend. A nil spending counts nothing.
type spending map[expense]int64

func (s spending) add(n *sim.Node, r resource, cause string, amount int64) {
	if s != nil {
		s[expense{n.Name(), r, cause}] += amount
	}
}

func (s spending) onSend(from *sim.Node, parts []host.Part) {
	if s == nil {
		return
	}
	s.add(from, spentMessages, "", 1)
	for _, part := range parts {
		s.add(from, spentMessageBytes, "", int64(part.Size()))
	}
}

const orphanSearchTask = "tiering.orphans"

// Scrubs of the disk and sweeps of the bucket visit all data on a schedule, and log their results. A scrub opens its
// files through the task "segment files".
var (
	scheduledTasks = []string{"scrub", "segment files", orphanSearchTask, "buckets.read-deletions", "buckets.exists"}
	scheduledLines = []string{"scrub finished", "the bucket has objects that this cluster does not know; they are kept"}
)

func (s spending) onDisk(n *sim.Node, task, operation string, bytes int64) {
	if s == nil || slices.Contains(scheduledTasks, task) {
		return
	}
	pairing := task == "checkpointer" && operation == "disk.write" // it writes no other file
	switch {
	case task == "disk-probe":
		s.add(n, spentProbes, task, 1)
	case operation == "disk.name", operation == "disk.truncate":
		s.add(n, spentFileOperations, task, 1)
	case operation == "disk.sync":
		s.add(n, spentSyncs, task, 1)
	case strings.HasPrefix(task, "wal."), pairing:
		s.add(n, spentWALBytes, task, bytes)
	case operation == "disk.read":
		s.add(n, spentReadBytes, task, bytes)
	default:
		s.add(n, spentWrittenBytes, task, bytes)
	}
}

func (s spending) onBucket(n *sim.Node, task, object string) {
	sweep := task == "tiering.worker" && strings.HasSuffix(object, "/") // it lists each partition's objects
	if !sweep && !slices.Contains(scheduledTasks, task) {
		s.add(n, spentBucketRequests, task, 1)
	}
}

// onOrphanSearch counts, for the whole cluster, the partitions on a listed page: the search asks each one's leader.
func (s spending) onOrphanSearch(page []host.Object) {
	if s != nil {
		s[expense{resource: spentOrphanQueries}] += partitionsAmong(page)
	}
}

// floors returns what a broker may spend in one window; a resource without an entry may not be spent at all. They
// depend on the number of brokers and on the features, but not on partitions or records, apart from the window's
// orphanQueries.
func (w *resting) floors(orphanQueries int64) map[resource]int64 {
	p := w.t.plan
	links := int64(max(len(w.t.brokers)-1, 0))
	floors := map[resource]int64{spentProbes: 30, spentFileOperations: 20, spentMessages: 250 * links}
	if p.Mirror != nil { // the other cluster has links of its own, and polls this one
		floors[spentMessages] += 800
	}
	if p.Tiering != nil || p.Tables != nil { // the heartbeat in a bucket is also a change of the cluster metadata
		floors[spentWALBytes], floors[spentSyncs] = 1<<20, 40
		floors[spentFileOperations] += 20
		floors[spentMessages] += 500 * links // the metadata shard never quiesces
	}
	if len(p.WALVolumes) > 0 { // each volume is probed and measured, and the data volume records each write to the WAL
		floors[spentProbes] *= 2
		floors[spentFileOperations] *= 2
		floors[spentSyncs] *= 3
	}
	if w.t.exempt(checks.ExemptScheduledWork, orphanQueries > 0) { // each is a call and three confirmed reads
		floors[spentOrphanQueries] = orphanQueries
		floors[spentMessages] += 4 * orphanQueries * links
	}
	if waiting := w.waitingShards(); w.t.exempt(checks.ExemptWaitingShard, waiting > 0) {
		floors[spentMessages] += 300*waiting + w.progressQueries()
	}
	if tiering := workloadOf[*tieredStorage](w.t); tiering != nil {
		floors[spentBucketRequests] += 40 + 2*int64(restWindow/p.Tiering.Interval)
		for range tiering.store.under("deletions/") { // each sweep checks whether a backup still needs the objects
			floors[spentBucketRequests] += 40
		}
	}
	if tables := workloadOf[*icebergTables](w.t); tables != nil { // each table may be loaded once in its commit interval
		rounds := int64(restWindow/p.Tables.Interval) + 2
		floors[spentBucketRequests] += 40 + rounds*int64(len(tables.tables))
		floors[spentMessages] += rounds * int64(len(tables.tables)) * links
		floors[spentMessageBytes] += 300 * rounds * int64(len(tables.tables)) // it asks where each of its partitions ends
	}
	floors[spentMessageBytes] += 150 * floors[spentMessages]
	return floors
}

// waitingShards counts the shards that keep sending heartbeats for a reason: a reassignment waits for disk space, or
// the shard has a replica on a replaced disk, is empty, and is not yet old enough to be removed.
func (w *resting) waitingShards() (n int64) {
	image := w.t.oracle.shards.newest()
	if w.plan.NearlyFull {
		n += int64(image.Moves.Len())
	}
	replaced := func(m catalog.Member) bool {
		b, ok := image.Broker(m.Node)
		return ok && b.Directory != m.Directory
	}
	for _, s := range image.Shards.All {
		if s.Partitions == 0 && slices.ContainsFunc(s.Members, replaced) {
			n++
		}
	}
	return n
}

// progressQueries returns the messages in a window by which the reassignments that wait for disk space poll their other
// new replicas, twenty times a second.
func (w *resting) progressQueries() (n int64) {
	if !w.plan.NearlyFull {
		return 0
	}
	for _, m := range w.t.oracle.shards.newest().Moves.All {
		n += int64(len(m.Replicas)-1) * int64(restWindow/(50*time.Millisecond))
	}
	return n
}

// awaitFloor waits until the cluster has stayed below the floors for several windows (R1).
func (w *resting) awaitFloor() bool {
	t := w.t
	deadline := t.host.Clock.Now().Add(restTimeout)
	backlog := math.Inf(1)
	for quiet := 0; quiet < restWindows; quiet++ {
		err := w.measureWindow()
		if err == nil {
			continue
		}
		t.host.Log.Debug("not at rest", "excess", err)
		if t.host.Clock.Now() > deadline {
			// With a tiny key map, compaction needs many rounds. That is no failure while its backlog falls.
			dirty := w.dirtyBytes()
			if dirty >= backlog {
				t.violate(checks.R1, "rest: in %v, after over %v without clients and faults, %w", restWindow, restTimeout, err)
				return false
			}
			backlog, deadline = dirty, t.host.Clock.Now().Add(time.Minute)
		}
		quiet = -1
	}
	return true
}

// measureWindow lets a window pass, and returns the first excess over a floor.
func (w *resting) measureWindow() error {
	t := w.t
	lines := maps.Clone(t.world.Reached())
	t.spending = spending{}
	t.host.Clock.Sleep(restWindow)
	spent := t.spending
	t.spending = nil
	for _, line := range slices.Sorted(maps.Keys(t.world.Reached())) {
		n := t.world.Reached()[line] - lines[line]
		if n > w.lineFloor(line) {
			return fmt.Errorf("the brokers logged %q %d times", line, n)
		}
	}
	return spent.excess(w.floors(spent[expense{resource: spentOrphanQueries}]), t.clients.Name())
}

// lineFloor returns how often all brokers may log a message in one window.
func (w *resting) lineFloor(message string) int {
	lost := len(w.t.brokers) - len(w.t.liveBrokers())
	switch {
	case w.t.exempt(checks.ExemptScheduledWork, slices.Contains(scheduledLines, message)):
		return math.MaxInt
	case message == "cannot connect to peer", message == "peer connection failed": // another may have its address
		return lost * len(w.t.brokers)
	}
	return 0
}

// excess describes the first node and resource above its floor, with the main cause; nil if there is none.
func (s spending) excess(floors map[resource]int64, clients string) error {
	var expenses []expense
	for e := range s {
		expenses = append(expenses, e)
	}
	slices.SortFunc(expenses, func(a, b expense) int {
		return cmp.Or(strings.Compare(a.node, b.node), cmp.Compare(a.resource, b.resource), cmp.Compare(s[b], s[a]),
			strings.Compare(a.cause, b.cause))
	})
	totals := map[expense]int64{}
	for _, e := range expenses {
		totals[expense{node: e.node, resource: e.resource}] += s[e]
	}
	for _, e := range expenses {
		total := totals[expense{node: e.node, resource: e.resource}]
		if e.node != clients && total > floors[e.resource] {
			return fmt.Errorf("%s had %d %s, want at most %d (%d of them for %q)", e.node, total, e.resource, floors[e.resource], s[e], e.cause)
		}
	}
	return nil
}
