package records

import (
	"errors"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/zones"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/remote"
)

// fetch returns records. It waits in the connection's write task for min_bytes, an error, or max_wait_ms.
//
// Versions: 4 is the first; 5 returns the log start; 7 adds sessions (KIP-227); 9 checks the client's leader epoch; 11 adds the
// client's rack and fetching from followers (KIP-392, see fetch_replicas.go); 12 has tagged fields and checks the last fetched
// epoch; 13 uses topic ids; 16 returns the current leader and its endpoint with leadership errors; 15, 17 and 18 concern
// replicas.
//
// The response has whole batches, and at least one even if it exceeds the client's limits. The bytes are not copied: the response
// refers to segments and cached chunks, which are pinned until it is sent. So it also ends when too many segments are open.
func (s *Service) fetch(c *core.Request, q *wire.FetchRequest) wire.Message {
	b := s.broker
	a := wire.NewFetchResponse()
	c.Meter(zones.Consumers, q.RackId)
	c.ReleaseFrame()
	session, list, code := s.fetchList(c, q)
	if code != wire.ErrNone {
		a.ErrorCode = code
		b.CountError(code)
		return a
	}
	f := fetchRun{
		service: s, broker: b, req: c, committed: q.IsolationLevel == 1, follower: replicaID(q, c.Version) >= 0, rack: q.RackId,
		maxBytes: min(int64(q.MaxBytes), b.FetchMaxBytes, b.Quotas.MaxFetchBytes(c)),
		deadline: c.Arrived.Add(min(time.Duration(max(q.MaxWaitMs, 0))*time.Millisecond, maxFetchWait)),
	}
	f.minBytes = min(int64(q.MinBytes), f.maxBytes)
	if session != nil {
		f.session, list = session, session.begin(f.conditions())
	}
	f.items = s.fetchItems.get(len(list))
	defer func() { s.fetchItems.put(f.items) }()
	f.run(list)
	f.endLoading()
	f.reauthorize()
	if c.ClientID == adminapi.MirrorClientID {
		f.noteMirror()
	}
	if replicaID(q, c.Version) != adminapi.InspectorReplicaID {
		f.noteReads()
	}
	f.leaveStandIn()
	switch known := session != nil && q.SessionEpoch > initialEpoch; {
	case b.Quotas.AdmitFetch(c, f.bytes):
		f.compareWithFullScan()
		f.buildResponse(a, known)
	case known:
		f.drop()
		a.SessionId = session.slot.id
	default: // no session is kept: the client sends a full fetch again
		f.drop()
		if session != nil {
			s.sessions.release(session)
			return a
		}
	}
	if session != nil {
		s.sessions.put(session)
	}
	return a
}

// maxFetchWait limits the wait of a fetch, so that an abandoned connection is noticed.
const maxFetchWait = 5 * time.Minute

// maxPartitionsPerSession limits the size of a session. A larger fetch is served without one.
const maxPartitionsPerSession = 100_000

func replicaID(q *wire.FetchRequest, version int16) int32 {
	if version >= 15 {
		return q.ReplicaState.ReplicaId
	}
	return q.ReplicaId
}

// fetchList returns the request's session after the request's changes, which the caller owns until it is put back. If
// there is no session, list has the partitions to fetch.
func (s *Service) fetchList(c *core.Request, q *wire.FetchRequest) (session *fetchSession, list []*fetchPartition, code wire.ErrorCode) {
	if c.Version < 7 {
		return nil, requested(q), wire.ErrNone
	}
	k, byID := s.clients.Of(c.Client), c.Version >= 13
	if q.SessionEpoch == initialEpoch || q.SessionEpoch == finalEpoch {
		if q.SessionId != 0 {
			if last := k.session; last != nil && last.id == q.SessionId {
				k.session = nil
			}
			s.sessions.end(q.SessionId)
		}
		list = requested(q)
		if q.SessionEpoch == finalEpoch {
			return nil, list, wire.ErrNone
		}
		k.leaveSession(s.sessions)
		if len(list) > maxPartitionsPerSession {
			return nil, list, wire.ErrNone
		}
		if slot := s.sessions.take(c, sizeOf(list...)); slot != nil {
			session = newFetchSession(slot, byID, list)
			k.session = slot
		}
		return session, list, wire.ErrNone
	}
	slot := k.session
	if q.SessionId == 0 {
		return nil, nil, wire.ErrFetchSessionIdNotFound
	}
	if slot == nil || slot.id != q.SessionId {
		if slot = s.sessions.find(c, q.SessionId); slot != nil { // of another connection
			k.leaveSession(s.sessions)
			k.session = slot
		}
	}
	if slot == nil || !slot.alive() {
		return nil, nil, wire.ErrFetchSessionIdNotFound
	}
	if session = slot.get(); session == nil { // in use by another connection
		return nil, nil, wire.ErrInvalidFetchSessionEpoch
	}
	switch {
	case session.epoch != q.SessionEpoch:
		code = wire.ErrInvalidFetchSessionEpoch
	case session.byID != byID:
		code = wire.ErrFetchSessionTopicIdError
	}
	if code != wire.ErrNone {
		s.sessions.put(session)
		return nil, nil, code
	}
	session.update(q)
	session.epoch = nextEpoch(session.epoch)
	n, size := len(session.byKey), max(session.size, session.firstSize)
	grown := int64(size) > session.slot.size.Load()
	session.slot.touch(c.Now(), size)
	if n == 0 || n > maxPartitionsPerSession || (grown && !s.sessions.grow(c, session.slot, size)) {
		s.sessions.release(session) // the response has session id 0
		return nil, sortByTurn(session.active), wire.ErrNone
	}
	return session, nil, wire.ErrNone
}

// fetchRun is the state of one Fetch request.
type fetchRun struct {
	service            *Service
	broker             *core.Broker
	req                *core.Request
	session            *fetchSession // or nil
	committed          bool          // isolation level read_committed
	follower           bool
	rack               string // of the client
	maxBytes, minBytes int64
	deadline           host.Instant
	image              *catalog.Image
	lastTopic          *catalog.Topic // found last in image
	items              []fetchItem
	bytes              int64
	barrier            core.ReadBarrier
	confirmBy          host.Instant // deadline for deciding positions
	leaders            core.LeaderEndpoints
	leaderBy           host.Instant // deadline for finding leaders to name
	waiting            bool         // changes wake the request's waiter
	tight              bool         // the memory budget was exhausted
	outOfFiles         bool         // readers hold too many segments open, so this fetch reads no more
}

// fetchItem is one partition of a fetch and what was read from it so far.
type fetchItem struct {
	want  *fetchPartition
	topic *catalog.Topic
	at    store.Partition
	leads bool           // this broker was the leader at lookup
	log   *partition.Log // nil when there is none to wait for
	// watched is set if the fetch waits for at.Log.
	watched bool
	// standIn is set if the partition had no reachable leader at lookup.
	standIn bool
	// view is the state of the log when it was read last.
	view   *partition.View
	ranges []*partition.Range
	bytes  int64
	// crowded is set if nothing was read for lack of memory.
	crowded bool
	// loading is the download that the next records wait for, or nil.
	loading *remote.Loading
	// full is set if the partition has more records than this response can take.
	full bool
	// records is the number of offsets in ranges.
	records int64
	code    wire.ErrorCode
	// beyond is set while this replica has not reached the client's position.
	beyond bool
	// readIndex decides such a position. It is nil until the fetch waits.
	readIndex *shard.Pending
	// preferred is the node that the client should read from instead of this one, -1 for none.
	preferred int32
	// diverges is set if the client's last record is not in this log.
	diverges      bool
	divergesEpoch int32
	divergesEnd   int64
}

// run reads until there is enough data, an error occurs, or the deadline passes.
func (f *fetchRun) run(list []*fetchPartition) {
	f.image = f.broker.Store.Catalog()
	for i, want := range list {
		f.items[i].want, f.items[i].preferred = want, -1
		f.find(&f.items[i])
		f.read(&f.items[i])
	}
	if !f.complete() {
		f.wait()
	} else if f.bytes == 0 {
		f.refresh()
	}
	f.giveUp()
}

// complete reports whether the response can be sent before its deadline.
func (f *fetchRun) complete() bool { return f.enough() && !f.awaitsConfirmation() }

// wait rereads the partitions after each change, until the fetch is complete or its deadline passes.
func (f *fetchRun) wait() {
	w := f.req.Waiter
	f.broker.Cluster.Watch(w)
	defer f.broker.Cluster.Unwatch(w)
	f.watch()
	defer f.unwatch()
	f.confirm()
	defer f.req.EndWait(f.req.BeginWait())
	for !f.complete() {
		f.refresh()
		if f.complete() || f.req.Closing() {
			break
		}
		until := f.until()
		if next := f.again(until); !w.WaitUntil(next) && next == until {
			break
		}
	}
	f.refresh()
	f.recordOverdueReads()
}

// watch has the request's waiter woken by any change of its logs.
func (f *fetchRun) watch() {
	f.waiting = true
	if f.session != nil {
		f.session.changed.Notify(f.req.Waiter)
	}
	for i := range f.items {
		f.watchLog(&f.items[i])
	}
}

func (f *fetchRun) watchLog(item *fetchItem) {
	if f.waiting && item.log != nil {
		item.watched = true
		item.log.Watch(f.req.Waiter)
	}
}

func (f *fetchRun) unwatch() {
	if f.session != nil {
		f.session.changed.Notify(nil)
	}
	for i := range f.items {
		if item := &f.items[i]; item.watched {
			item.at.Log.Unwatch(f.req.Waiter)
		}
	}
}

// enough reports whether the fetch has min_bytes, an error, or a partition with no space for more.
//
// A full partition has a backlog. Waiting for the other partitions would limit it to one response per max_wait_ms.
func (f *fetchRun) enough() bool {
	if f.bytes >= f.minBytes || f.outOfFiles {
		return true
	}
	for i := range f.items {
		item := &f.items[i]
		if item.code != wire.ErrNone || item.diverges || item.preferred >= 0 {
			return true
		}
		if item.full {
			return true
		}
	}
	hasIdle := f.session != nil && len(f.session.idle) > 0
	return len(f.items) == 0 && !hasIdle
}

// refresh rereads the partitions that have changed.
func (f *fetchRun) refresh() {
	f.addChanged()
	for i := range f.items {
		item := &f.items[i]
		if item.log == nil {
			continue
		}
		if item.leads && item.bytes == 0 && !item.at.Shard.Status().Serving {
			item.code, item.log = wire.ErrNotLeaderOrFollower, nil // the client finds the new leader sooner
			continue
		}
		if f.atStaleEnd(item) {
			item.code, item.log = wire.ErrNotLeaderOrFollower, nil
			continue
		}
		if item.beyond { // a position needs a decision even if the response has no space for records
			f.read(item)
			continue
		}
		if !item.crowded && !item.downloaded() && item.log.View() == item.view {
			continue
		}
		if item.full || f.outOfFiles || item.bytes >= min(int64(item.want.maxBytes), f.maxBytes) {
			continue
		}
		item.release(f)
		item.crowded = false
		f.read(item)
	}
}

func (item *fetchItem) release(f *fetchRun) {
	for _, r := range item.ranges {
		f.memory().Give(server.InMemory(r.Parts))
		r.Release()
	}
	f.bytes -= item.bytes
	item.ranges, item.bytes, item.records, item.full = nil, 0, 0, false
}

// read reads a partition within the remaining limit of the response.
func (f *fetchRun) read(item *fetchItem) {
	if item.log == nil {
		return
	}
	f.forgetLoading(item)
	read := item.log.Read
	if f.committed {
		read = item.log.ReadCommitted
	}
	item.view = item.log.View()
	f.locate(item)
	if item.log == nil || item.beyond {
		return
	}
	offset, limit := item.want.offset, min(int64(item.want.maxBytes), f.maxBytes-f.bytes)
	if offset == item.view.End && !item.view.Dropped { // most partitions of a consumer that follows
		return
	}
	for !f.outOfFiles {
		got, ok := f.reserve(max(limit-item.bytes, 0))
		if !ok {
			item.crowded = item.bytes == 0
			return
		}
		r, err := read(offset, int(got), f.bytes == 0)
		f.keep(r, got)
		if f.noteLoading(item, err) {
			return
		}
		if err != nil && item.bytes > 0 && (errors.Is(err, partition.ErrMissing) || errors.Is(err, partition.ErrCorrupt)) {
			item.full = true // return what precedes it; the next fetch starts there
			return
		}
		if err != nil {
			item.release(f)
			item.code, item.log = f.fetchError(item, err), nil
			return
		}
		item.view = r.View // the newest one: the high watermark must not be below what is served
		if r.Bytes == 0 {
			item.full = r.Next < f.end(r.View)
			r.Release()
			return
		}
		item.ranges = append(item.ranges, r)
		f.outOfFiles = r.OverFileLimit()
		item.bytes += int64(r.Bytes)
		item.records += r.Next - offset
		f.bytes += int64(r.Bytes)
		if offset = r.Next; offset >= r.View.End || item.bytes >= limit {
			item.full = item.bytes >= limit
			return
		}
	}
}

// end returns the end of readable records for the isolation level.
func (f *fetchRun) end(v *partition.View) int64 {
	if f.committed {
		return v.LastStable
	}
	return v.End
}

func (f *fetchRun) fetchError(item *fetchItem, err error) wire.ErrorCode {
	version := f.req.Version
	switch {
	case errors.Is(err, partition.ErrOffsetOutOfRange):
		return wire.ErrOffsetOutOfRange
	case errors.Is(err, partition.ErrMissing) && !item.at.Shard.CanRepair(item.at.ID):
		return wire.ErrKafkaStorageError
	case errors.Is(err, partition.ErrMissing) && version >= 11: // repair is in progress
		return wire.ErrOffsetNotAvailable
	case errors.Is(err, partition.ErrMissing):
		return wire.ErrNotLeaderOrFollower
	case errors.Is(err, partition.ErrDropped):
		return f.droppedError(item)
	}
	return wire.ErrKafkaStorageError
}

// droppedError returns the error for a log that was dropped during the fetch. Both a deletion and a reassignment drop
// logs, so the current metadata decides.
func (f *fetchRun) droppedError(item *fetchItem) wire.ErrorCode {
	_, exists := f.broker.Store.Catalog().TopicByID(item.topic.ID)
	switch {
	case exists:
		return wire.ErrNotLeaderOrFollower
	case f.req.Version >= 13:
		return wire.ErrUnknownTopicId
	}
	return wire.ErrUnknownTopicOrPartition
}
