package clientusage

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// periodLength is the time of a row's slot.
	periodLength = 5 * time.Second
	// maxClients and maxFamilies limit the rows.
	maxClients  = 4096
	maxFamilies = 512
	// maxName limits the bytes that are kept of a name that a client chooses.
	maxName = 255
)

// Table has the usage of a broker's clients. Any task may use it.
type Table struct {
	started host.Instant
	// topicName returns the name of a topic ID, or "".
	topicName func(wire.UUID) string

	lock              host.Mutex
	clients, families *set
	// unattributed has the counts of evicted families.
	unattributed usage
	// overflowedUntil is the first period that no eviction affects.
	overflowedUntil int64
}

// NewTable returns an empty table that counts from now on. topicName returns the name of a topic ID, or "".
func NewTable(tasks host.Tasks, now host.Instant, topicName func(wire.UUID) string) *Table {
	t := &Table{started: now, topicName: topicName, lock: host.NewMutex(tasks)}
	t.clients = newSet(tasks, maxClients, t.spillClient)
	t.families = newSet(tasks, maxFamilies, t.spillFamily)
	return t
}

func (t *Table) period(now host.Instant) int64 { return int64(now.Sub(t.started) / periodLength) }

// spillClient needs no lock of the family's row, which no connection points to.
func (t *Table) spillClient(identity adminapi.ClientIdentity, evicted *usage) {
	t.overflowedUntil = max(t.overflowedUntil, evicted.activeUntil)
	merge(&t.families.row(identity.Family(), evicted.period).usage, evicted)
}

func (t *Table) spillFamily(_ adminapi.ClientIdentity, evicted *usage) {
	evicted.topics, evicted.symptoms = nil, nil
	merge(&t.unattributed, evicted)
}

func merge(into, evicted *usage) {
	into.advance(evicted.period)
	evicted.advance(into.period)
	into.absorb(evicted)
}

// Report returns the clients that were active in the last 10 to 15 seconds, or that wait out a throttle time: those of
// one user, or with "" all.
func (t *Table) Report(now host.Instant, user string) *adminapi.ClientsReport {
	period := t.period(now)
	first := t.started.Add(time.Duration(max(period-slots+1, 0)) * periodLength)
	report := &adminapi.ClientsReport{Seconds: max(now.Sub(first).Seconds(), 1), Clients: []adminapi.ClientUsage{}}
	collect := func(r *row) {
		r.advance(period)
		if r.active() || r.remainingWait() > 0 {
			report.Clients = append(report.Clients, r.report(r.identity))
		}
	}
	t.lock.Do(func() {
		for _, s := range []*set{t.clients, t.families} {
			for _, r := range s.rows {
				if user == "" || r.identity.User == user {
					r.lock.Do(func() { collect(r) })
				}
			}
		}
		t.unattributed.advance(period)
		report.Unattributed = t.unattributed.report(adminapi.ClientIdentity{}).ClientCounts
		report.Overflowed = period < t.overflowedUntil
	})
	return report
}
