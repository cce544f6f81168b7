package relay

import (
	"cmp"
	"time"

	"millrace/internal/base/loglimit"
	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// Options configure a Relay. A zero value means the default.
type Options struct {
	// Node is this broker's id.
	Node   int32
	Bucket host.Bucket
	// Allowed returns why this broker must not write to the bucket now, or nil. It must not block.
	Allowed func() error
	// Ask has another broker call its Relay.Verify, and returns the result.
	Ask func(node int32, reference []byte, deadline host.Instant) error
	// Linger is how long an object collects payloads; 300 ms by default.
	Linger time.Duration
	// Timeout limits an upload, and then the download and its acknowledgement; 1.5 s by default.
	Timeout time.Duration
	// ObjectBytes is the size at which an object is uploaded early; 4 MiB by default, and at most MemoryBytes/8.
	ObjectBytes int
	// PutCost is how many bytes between zones cost as much as one PUT; 256 KiB by default.
	PutCost int
	// MemoryBytes limits the uploads in progress, and separately the downloads; 64 MiB by default.
	MemoryBytes int64
}

// getsPerPut is how many GETs cost as much as one PUT.
const getsPerPut = 12

// Stats counts a broker's requests to the bucket, and what became of the payloads offered.
type Stats struct {
	Puts, Gets, Deletes, Lists *host.Counter
	// PutBytes and GetBytes are the bytes of successful requests.
	PutBytes, GetBytes *host.Counter
	// Failures counts how often an open route was closed, or a probe has failed.
	Failures *host.Counter
	// LateCommits counts how often a shard has left the bucket for a moment to commit sooner. The shards add to it.
	LateCommits *host.Counter
	// UploadMemory and DownloadMemory are the bytes that count toward Options.MemoryBytes.
	UploadMemory, DownloadMemory *host.Counter
}

// Relay is a broker's end of the route through the bucket. Any task may call its methods. It has no tasks while it is idle.
type Relay struct {
	host  host.Host
	o     Options
	tasks *tasks.Group
	stats Stats
	// limited logs the failures of downloads and deletions.
	limited          *loglimit.Log
	warnedOfVersions *host.Future[struct{}]

	// sending guards the open object, traffic and routes.
	sending tasks.Lock
	open    *object
	traffic traffic
	routes  []*route

	// receiving guards downloads.
	receiving tasks.Lock
	downloads map[sectionID]*download

	// cleaning guards cleanup.
	cleaning tasks.Lock
	cleanup  cleanup
}

// WithDefaults returns the options that a relay uses: zero values are replaced, and ObjectBytes is limited.
func (o Options) WithDefaults() Options {
	o.Linger = cmp.Or(o.Linger, 300*time.Millisecond)
	o.Timeout = cmp.Or(o.Timeout, 1500*time.Millisecond)
	o.PutCost = cmp.Or(o.PutCost, 256<<10)
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 64<<20)
	o.ObjectBytes = min(cmp.Or(o.ObjectBytes, 4<<20), int(o.MemoryBytes/8))
	return o
}

// Threshold returns the bytes that links must carry within Linger before the relay starts to use the bucket.
func (o Options) Threshold() int { return 2 * o.PutCost }

// New returns a relay. It makes no request until it is used.
func New(h host.Host, o Options) *Relay {
	o = o.WithDefaults()
	counter := func() *host.Counter { return host.NewCounter(h.Tasks) }
	return &Relay{
		host: h, o: o, tasks: tasks.NewGroup(h),
		limited: loglimit.New(h), warnedOfVersions: host.NewFuture[struct{}](h.Tasks),
		stats: Stats{
			Puts: counter(), Gets: counter(), Deletes: counter(), Lists: counter(), PutBytes: counter(), GetBytes: counter(),
			Failures: counter(), LateCommits: counter(), UploadMemory: counter(), DownloadMemory: counter(),
		},
		sending: tasks.NewLock(h.Tasks), receiving: tasks.NewLock(h.Tasks), cleaning: tasks.NewLock(h.Tasks),
		traffic:   traffic{window: o.Linger, threshold: o.Threshold()},
		downloads: map[sectionID]*download{},
	}
}

// Stats returns the relay's counters.
func (r *Relay) Stats() Stats { return r.stats }

// Timeout is Options.Timeout.
func (r *Relay) Timeout() time.Duration { return r.o.Timeout }

// Stop refuses further payloads, and fails the uploads and downloads in progress.
func (r *Relay) Stop() { r.tasks.Stop() }

// Wait returns when the tasks have ended. Closing the bucket ends their requests.
func (r *Relay) Wait() { r.tasks.Wait() }

// reserve adds n bytes to a memory counter, unless that would exceed the limit.
func (r *Relay) reserve(used *host.Counter, n int) bool {
	if used.Add(int64(n)) > r.o.MemoryBytes {
		used.Add(-int64(n))
		return false
	}
	return true
}
