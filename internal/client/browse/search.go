package browse

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/filter"
	"millrace/internal/client/logread"
	"millrace/internal/format/serde"
)

// Start says where a search begins.
type Start string

// Newest reads backward, and the others forward. End is for Follow.
const (
	Newest   Start = "newest"
	Oldest   Start = "oldest"
	AtOffset Start = "offset"
	AtTime   Start = "time"
	End      Start = "live"
)

// Query describes a search.
type Query struct {
	Topic string
	// Partitions is nil for all.
	Partitions []int32
	Start      Start
	Offset     int64
	Time       time.Time
	// Cursor, if not nil, continues an earlier search with the same Query.
	Cursor *Cursor
	// Committed leaves out aborted and open transactions.
	Committed bool

	// Key, if not nil, must equal a record's key, or unless ExactKey is set the value that is shown for that.
	Key      []byte
	ExactKey bool
	// Phrase and Filter must both match, unless they are nil.
	Phrase *Phrase
	Filter *filter.Filter
	// Highlights are looked for in each match, to show where it has one.
	Highlights []*Phrase
	// Formats decode keys and values for the matches, the phrase and the filter.
	Formats Formats
}

// Selective reports whether a search may have to read many records for one match.
func (q *Query) Selective() bool { return q.Key != nil || q.Phrase != nil || q.Filter != nil }

// inRange reports whether a record is not older than the query's time. Producers choose timestamps, so an older record
// can follow the offset at which the search begins.
func (q *Query) inRange(r *kgo.Record) bool {
	return q.Start != AtTime || r.Timestamp.UnixMilli() >= q.Time.UnixMilli()
}

// Budget limits one run of a search.
type Budget struct {
	Matches int
	Time    time.Duration
	// Bytes counts keys, values and headers after decompression.
	Bytes int64
}

// DefaultBudget returns the budget for one page of matches.
func DefaultBudget() Budget { return Budget{Matches: 50, Time: 30 * time.Second, Bytes: 1 << 30} }

// State says why a run has ended, if it has.
type State string

// After Full and Spent there are offsets left to search.
const (
	Running  State = "running"
	Complete State = "complete"
	Full     State = "full"
	Spent    State = "spent"
)

// Update is the progress of a search.
type Update struct {
	// Matches are those since the last update.
	Matches []Match
	State   State
	Cursor  Cursor
	// Remaining is the number of offsets left to search.
	Remaining int64
	// Waiting is set if a match is withheld, since another partition may still have one that comes before it.
	Waiting bool
	// Unavailable lists the partitions that could not be read.
	Unavailable []int32
	// Replaced means that Follow continues in a new topic, which has the name of the one in the query's Cursor.
	Replaced bool
	// Reasons are those of this run, for the records that the Cursor counts.
	Reasons Reasons
}

// Slots limits how many selective searches run at once.
type Slots chan struct{}

// NewSlots returns the slots of one broker.
func NewSlots() Slots { return make(Slots, 2) }

// ErrBusy means that no slot became free within slotWait.
var ErrBusy = errors.New("this broker is already running two searches")

const slotWait = 2 * time.Second

func (s Slots) take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-time.After(slotWait):
		return ErrBusy
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s Slots) release() { <-s }

// Search is an open query. It is not safe for concurrent use.
type Search struct {
	Query
	source  source
	decoder *serde.Decoder
	slots   Slots
	scans   []*scan
	// unlisted are the partitions whose offsets are unknown.
	unlisted []int32
	replaced bool
	// awaited are the scans that must go on before the next match can be reported.
	awaited []*scan
	// heldBack is the result of HeldBack.
	heldBack map[int32]int64

	totals  Cursor
	reasons Reasons
	// bytes and records measure what has been read, including what lay outside the windows.
	bytes, records int64
}

// Open determines the offsets to search. The client must stay open while the search is used.
func Open(ctx context.Context, client *kgo.Client, d *serde.Decoder, slots Slots, q Query) (*Search, error) {
	s := &Search{Query: q, decoder: d, slots: slots}
	s.source = *newSource(client, q.Topic, q.Committed)
	if q.Cursor != nil {
		s.totals = *q.Cursor
	}
	starts, ends, err := s.bounds(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.adoptTopic(); err != nil {
		return nil, err
	}
	var atTime map[int32]int64
	if q.Start == AtTime {
		unplaced := slices.DeleteFunc(slices.Sorted(maps.Keys(ends)), func(p int32) bool {
			_, placed := s.totals.Positions[p]
			return placed
		})
		if atTime, err = s.source.offsets(ctx, unplaced, admin.ListOffsetsTime(q.Time)); err != nil {
			return nil, err
		}
	}
	for _, p := range s.partitions() {
		start, hasStart := starts[p]
		end, hasEnd := ends[p]
		at, ok := s.position(p, end, atTime)
		if !hasStart || !hasEnd || !ok {
			s.unlisted = append(s.unlisted, p)
			continue
		}
		if q.Start == End {
			s.totals.Skipped += max(start-at, 0) // deleted while Follow was paused
		}
		c := &scan{partition: p, low: min(max(at, start), end), high: end}
		if q.Start == Newest {
			c.low, c.high = min(start, end), c.low
		}
		s.scans = append(s.scans, c)
	}
	return s, nil
}

// adoptTopic ties the cursor to the topic, since its positions mean nothing in another topic of the same name. All
// records of that are new to Follow, and any other search fails.
func (s *Search) adoptTopic() error {
	switch {
	case s.totals.TopicID == [16]byte{}:
		s.totals.Partitions = int64(len(s.source.Leaders))
	case s.totals.TopicID == s.source.ID:
	case s.Start == End:
		s.totals.Positions, s.totals.Partitions, s.replaced = nil, 0, true
	default:
		return s.source.errReplaced()
	}
	s.totals.TopicID = s.source.ID
	return nil
}

// isNew reports whether a partition was created after the search began.
func (s *Search) isNew(partition int32) bool { return int64(partition) >= s.totals.Partitions }

// position returns where a partition's scan begins, which may be outside its log.
func (s *Search) position(partition int32, end int64, atTime map[int32]int64) (_ int64, known bool) {
	if at, ok := s.totals.Positions[partition]; ok {
		return at, true
	}
	switch s.Start {
	case End:
		if s.isNew(partition) {
			return 0, true
		}
	case Oldest:
		return 0, true
	case AtOffset:
		return s.Offset, true
	case AtTime:
		if at, ok := atTime[partition]; at >= 0 {
			return at, ok
		}
	}
	return end, true
}

func (s *Search) partitions() []int32 {
	if s.Partitions != nil {
		return s.Partitions
	}
	return slices.Sorted(maps.Keys(s.source.Leaders))
}

// bounds returns the first and the end offsets of the partitions that are available.
func (s *Search) bounds(ctx context.Context) (starts, ends map[int32]int64, err error) {
	if err := s.source.locate(ctx); err != nil {
		return nil, nil, err
	}
	for _, p := range s.Partitions {
		if _, ok := s.source.Leaders[p]; !ok {
			return nil, nil, admin.NoPartition(s.Topic, p, len(s.source.Leaders))
		}
	}
	if starts, err = s.source.offsets(ctx, s.partitions(), logread.LogStart); err == nil {
		// A leader that hangs has already cost one timeout, and is not asked again.
		ends, err = s.source.offsets(ctx, slices.Sorted(maps.Keys(starts)), logread.LogEnd)
	}
	return starts, ends, err
}

// Run searches until the budget is spent or nothing is left. It reports after each round, the last time with a final State.
func (s *Search) Run(ctx context.Context, b Budget, report func(Update) error) error {
	if s.Selective() && s.Progress().Remaining > 0 {
		if err := s.slots.take(ctx); err != nil {
			return err
		}
		defer s.slots.release()
	}
	limited, cancel := context.WithTimeout(ctx, b.Time)
	defer cancel()
	for wanted, byteLimit := b.Matches, s.bytes+b.Bytes; ; {
		err := s.round(limited, wanted, byteLimit)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil && limited.Err() == nil {
			return err
		}
		spent := limited.Err() != nil || s.bytes >= byteLimit
		matches, err := s.merge(ctx, wanted, spent)
		if err != nil {
			return err
		}
		u := s.Progress()
		u.Matches, wanted = matches, wanted-len(matches)
		switch {
		case !slices.ContainsFunc(s.scans, func(c *scan) bool { return c.hungry() || len(c.queue) > 0 }):
			u.State = Complete
		case wanted == 0:
			u.State = Full
		case spent:
			u.State = Spent
		}
		if err := report(u); err != nil || u.State != Running {
			return err
		}
	}
}

func (s *Search) backward() bool { return s.Start == Newest || s.Start == End }

// Progress returns the current position, without matches.
func (s *Search) Progress() Update {
	u := Update{State: Running, Cursor: s.totals, Unavailable: slices.Clone(s.unlisted), Reasons: s.reasons}
	u.Replaced, u.Waiting, u.Cursor.Positions = s.replaced, len(s.awaited) > 0, map[int32]int64{}
	for _, p := range s.unlisted {
		if at, ok := s.totals.Positions[p]; ok {
			u.Cursor.Positions[p] = at
		}
	}
	for _, c := range s.scans {
		low, high, unreported := c.low, c.high, int64(0)
		if len(c.queue) > 0 && s.backward() {
			high, unreported = c.queue[0].Offset+1, c.queue[0].Offset+1-high
		} else if len(c.queue) > 0 {
			low, unreported = c.queue[0].Offset, low-c.queue[0].Offset
		}
		// What is read again after the cursor is counted then.
		u.Cursor.Covered -= unreported
		if len(c.queue) > 0 {
			u.Cursor.Counts = u.Cursor.minus(c.scanned.minus(c.queue[0].after))
		}
		u.Remaining += high - low
		u.Cursor.Positions[c.partition] = low
		if s.Start == Newest {
			u.Cursor.Positions[c.partition] = high
		}
		if c.failures >= maxFailures {
			u.Unavailable = append(u.Unavailable, c.partition)
		}
	}
	return u
}
