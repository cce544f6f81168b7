package hosted

import (
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// maxRecords limits the records of an entry, so that its data stays small.
const maxRecords = 1024

// Proposal is an entry that admission has built.
type Proposal struct {
	// Data has the records, and Payload their batches, which take Bytes.
	Data    []byte
	Payload wal.Payload
	Bytes   int
	// Waits are the requests that wait for the entry, in the order of their records.
	Waits []Waiter

	maxBytes  int // Options.EntryBytes
	records   int
	seals     int // how many of the records seal a partition
	hasMarker bool
}

// Migrates reports whether the entry has a record of a migration or an import.
func (p *Proposal) Migrates() bool {
	for rec := range entry.Data(p.Data).Records {
		ofMigration := rec.Kind >= entry.KindExpect && rec.Kind <= entry.KindLeave
		if ofMigration || rec.Kind == entry.KindImport {
			return true
		}
	}
	return false
}

// fits reports whether the entry stays within maxRecords and maxBytes with the request added. An empty entry takes any
// request. A command begins an entry, because the Machine tells commands apart by their index.
func (p *Proposal) fits(q *Request) bool {
	if p.records == 0 {
		return true
	}
	return q.kind != entry.KindCommand && p.records < maxRecords &&
		p.Bytes+len(q.batch.Bytes) <= p.maxBytes && len(p.Data)+len(q.command) <= p.maxBytes
}

// mixesMarker reports whether the request would put a transaction marker and largeBatch bytes into one entry, which
// would then be written twice (see skippable).
func (p *Proposal) mixesMarker(q *Request, largeBatch int) bool {
	return p.records > 0 && (p.hasMarker || q.marker != nil) && p.Bytes+len(q.batch.Bytes) >= largeBatch
}

// add appends a record, and lets its request wait until it is applied.
func (p *Proposal) add(rec *entry.Record, q *Request) {
	p.Data = rec.AppendTo(p.Data)
	p.Waits = append(p.Waits, Waiter{Pending: q.pending, record: p.records, Acks: -1})
	p.records++
}

// newProposal starts an entry with capacity for those of the requests that fit, if they are batches.
func (a *Admitter) newProposal(requests []*Request) *Proposal {
	records := 0
	for bytes := 0; records < min(len(requests), maxRecords) && bytes < a.o.EntryBytes; records++ {
		if records > 0 && requests[records].kind == entry.KindCommand {
			break
		}
		bytes += len(requests[records].batch.Bytes)
	}
	return &Proposal{
		maxBytes: a.o.EntryBytes,
		Data:     entry.Begin(make([]byte, 0, entry.HeaderSize+entry.BatchSize*records), a.wall),
		Waits:    make([]Waiter, 0, records),
		Payload: wal.Payload{
			Parts: make([][]byte, 0, records), Sums: make([]uint32, 0, records),
			Holds: make([]*host.Buffer, 0, records),
		},
	}
}

// InflightBytes counts the payload bytes in memory of entries that are not applied, or not durable. Admission adds
// those that it proposes, and the replica accounts for the rest.
type InflightBytes struct {
	bytes, limit int
	// node is the total over all shards of the node, for metrics.
	node *host.Counter
}

// NewInflightBytes returns a count of zero. node is the total over all shards of the node.
func NewInflightBytes(limit int, node *host.Counter) *InflightBytes {
	return &InflightBytes{limit: limit, node: node}
}

// Bytes returns the count.
func (f *InflightBytes) Bytes() int { return f.bytes }

// Add counts a payload, or with a negative size, its release.
func (f *InflightBytes) Add(bytes int) {
	f.bytes += bytes
	f.node.Add(int64(bytes))
}

// Full reports whether the limit on in-flight bytes is reached, so that nothing more may be proposed.
func (f *InflightBytes) Full() bool { return f.bytes >= f.limit }

// NearlyFull reports whether three quarters of that limit are reached.
func (f *InflightBytes) NearlyFull() bool { return f.bytes >= f.limit/4*3 }
