package harness

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
	"millrace/partition/batch"
)

const (
	// maxBytes limits what the program may write: the brokers' disks are in memory.
	maxBytes = 128 << 20
	// maxNames limits the clients, members and topics that are remembered.
	maxNames = 10_000
)

// status is what the harness steers by.
type status struct {
	connected bool
	// consuming is true once a consumer has looked up its position or fetched.
	consuming, writes bool
	// The group, transactional id and partition that the program used last.
	group, transactionalID string
	partition              verdict.Partition
	// applied counts the writes and commits that succeeded although a rule had hit them.
	applied             int
	commits, rebalances int
	// progressAt is the last write of output or, if there was none, the last read or commit. The others are the last of each.
	progressAt, wroteAt, committedAt, readAt verdict.Time
	// failedAt is the last write that failed.
	failedAt verdict.Time
	// fetchedAt is the last fetch, also an empty one.
	fetchedAt verdict.Time
	// heartbeat is the API that keeps the program in its group.
	heartbeat string
	// redeliveredAt is when a share group last got a record that it had got many times.
	redeliveredAt                                     verdict.Time
	unacknowledged, transactionalOutput, plainCommits bool
	// commitsEarly is true once output has followed the commit of its input.
	commitsEarly bool
	// The longest timeouts that the program has asked for.
	sessionTimeout, transactionTimeout verdict.Time
	overflow                           bool
}

// recorder condenses the program's requests.
type recorder struct {
	start  time.Time
	expect verdict.Expectation

	mu sync.Mutex
	s  status
	writeLog
	offsetLog
	cycleLog
	sessionLog
	traceLog
	progressLog
	habits verdict.Habits
	// positioned has the partitions in which a consumer has found its first offset.
	positioned map[verdict.Partition]bool
	clients    map[string]*verdict.Client
	topicNames map[wire.UUID]string
	groups     map[string]bool // true for a share group
	// epochs has the last generation or the highest member epoch of each group, by name and protocol.
	epochs                 map[[2]string]int32
	fetched, committed     map[verdict.Partition]int64
	skippedTo              map[verdict.Partition]int64
	fromStart              bool
	rebalances             []verdict.Rebalance
	inits                  []verdict.Init
	commits, reads, writes []verdict.Time
	aborts                 []verdict.Time
}

func newRecorder(expect verdict.Expectation) *recorder {
	return &recorder{start: time.Now(), expect: expect, positioned: map[verdict.Partition]bool{}, sessionLog: newSessionLog(),
		unanswered: map[string]position{}, coders: batch.NewCoders(), progressLog: newProgressLog(),
		writeLog: newWriteLog(), offsetLog: newOffsetLog(),
		clients: map[string]*verdict.Client{}, topicNames: map[wire.UUID]string{},
		groups: map[string]bool{}, epochs: map[[2]string]int32{}, fetched: map[verdict.Partition]int64{},
		committed: map[verdict.Partition]int64{}, skippedTo: map[verdict.Partition]int64{}}
}

func (r *recorder) now() verdict.Time { return verdict.Time(time.Since(r.start)) }

func (r *recorder) status() status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.s
}

// add appends to a list of events, up to its limit.
func add[T any](list *[]T, event T) {
	if len(*list) < verdict.MaxRecords {
		*list = append(*list, event)
	}
}

// put sets an entry of a map, up to its limit.
func put[K comparable, V any](m map[K]V, key K, value V) {
	if _, ok := m[key]; ok || len(m) < maxNames {
		m[key] = value
	}
}

func millis(n int32) verdict.Time { return verdict.Time(time.Duration(n) * time.Millisecond) }

// observe is the injector's observer.
func (r *recorder) observe(e faultrule.Exchange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.s.connected = true
	c := cmp.Or(r.clients[e.ClientID], &verdict.Client{ID: e.ClientID})
	put(r.clients, e.ClientID, c)
	switch q := e.Request.(type) {
	case *wire.ApiVersionsRequest:
		c.Software, c.Version = cmp.Or(q.ClientSoftwareName, c.Software), cmp.Or(q.ClientSoftwareVersion, c.Version)
	case *wire.ProduceRequest:
		c.WeakAcks = c.WeakAcks || q.Acks != -1
		r.produce(e, q)
	case *wire.FetchRequest:
		c.Consumes, c.ReadsUncommitted = true, c.ReadsUncommitted || q.IsolationLevel == 0
		r.fetch(q)
	case *wire.ShareFetchRequest:
		c.Consumes = true
		r.shareFetch(e, q)
	case *wire.ShareAcknowledgeRequest:
		r.shareAcknowledge(e, q)
	case *wire.AddPartitionsToTxnRequest:
		r.inTransaction(e, q.V3AndBelowTransactionalId, q.V3AndBelowProducerId, q.V3AndBelowProducerEpoch)
		if e.Response != nil {
			r.repeat(e, request{api: addPartitions})
		}
	case *wire.AddOffsetsToTxnRequest:
		r.inTransaction(e, q.TransactionalId, q.ProducerId, q.ProducerEpoch)
		if a, ok := e.Response.(*wire.AddOffsetsToTxnResponse); ok && a.ErrorCode == 0 {
			r.repeat(e, request{api: addOffsets})
		}
	case *wire.OffsetCommitRequest:
		r.offsetCommit(e, q)
	case *wire.OffsetFetchRequest:
		r.offsetFetch(q)
	case *wire.TxnOffsetCommitRequest:
		r.txnOffsetCommit(e, q)
	case *wire.InitProducerIdRequest:
		if a, ok := e.Response.(*wire.InitProducerIdResponse); ok && a.ErrorCode == 0 && q.TransactionalId != nil {
			c.TransactionTimeout, r.s.transactionalID = millis(q.TransactionTimeoutMs), *q.TransactionalId
			r.s.transactionTimeout = max(r.s.transactionTimeout, c.TransactionTimeout)
			add(&r.inits, verdict.Init{At: r.now(), ID: *q.TransactionalId, Producer: a.ProducerId})
			r.endTransaction(e, *q.TransactionalId)
		}
	case *wire.EndTxnRequest:
		r.endTxn(e, q)
	case *wire.ListOffsetsRequest:
		r.listOffsets(e, q)
	case *wire.MetadataRequest:
		if a, ok := e.Response.(*wire.MetadataResponse); ok {
			r.metadata(a)
		}
	default:
		r.membership(e, c)
	}
}

func (r *recorder) metadata(a *wire.MetadataResponse) {
	for _, t := range a.Topics {
		if t.Name != nil && !t.TopicId.IsZero() {
			put(r.topicNames, t.TopicId, *t.Name)
		}
	}
}

// partition names a partition of a request, which has the topic's name or its id.
func (r *recorder) partition(name string, id wire.UUID, index int32) verdict.Partition {
	return verdict.Partition{Topic: cmp.Or(name, r.topicNames[id]), Index: index}
}

func (r *recorder) useGroup(group string) {
	r.s.group = group
	put(r.groupUsedAt, group, r.now())
	put(r.groups, group, r.groups[group])
}

func (r *recorder) epoch(c *verdict.Client, group, protocol string, epoch int32) {
	key := [2]string{group, protocol}
	if epoch > r.epochs[key] || (protocol == classicHeartbeat && epoch != r.epochs[key]) {
		put(r.epochs, key, epoch)
		r.s.rebalances++
		add(&r.rebalances, verdict.Rebalance{At: r.now(), Group: group, Client: c.ID})
	}
}

func (r *recorder) commit() {
	r.s.commits++
	add(&r.commits, r.now())
}

// read notes that a consumer has advanced. That is progress only for a program that does not write.
func (r *recorder) read(p verdict.Partition) {
	r.firstWork = cmp.Or(r.firstWork, r.now())
	r.s.readAt = r.now()
	if !r.s.writes {
		r.s.progressAt, r.s.partition = r.now(), p
		add(&r.reads, r.s.progressAt)
	}
}

func (r *recorder) fetch(q *wire.FetchRequest) {
	r.s.consuming, r.s.fetchedAt = true, r.now()
	for _, t := range q.Topics {
		for _, f := range t.Partitions {
			p := r.partition(t.Topic, t.TopicId, f.Partition)
			if before, ok := r.fetched[p]; ok && f.FetchOffset > before {
				r.read(p)
				put(r.fetchAdvancedAt, p, r.now())
			}
			put(r.fetched, p, f.FetchOffset)
			put(r.positioned, p, true)
			r.habits.UncommittedInput = r.habits.UncommittedInput || (p.Topic == r.expect.From && q.IsolationLevel == 0)
		}
	}
}

// listOffsets notes where a consumer that resets to the latest offset starts. A program that also asks for the earliest
// offset, or has committed, more likely measures its lag.
func (r *recorder) listOffsets(e faultrule.Exchange, q *wire.ListOffsetsRequest) {
	const latest = -1
	r.s.consuming = true
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			r.fromStart = r.fromStart || p.Timestamp != latest
		}
	}
	a, ok := e.Response.(*wire.ListOffsetsResponse)
	if !ok {
		return
	}
	for _, t := range a.Topics {
		for _, l := range t.Partitions {
			p := verdict.Partition{Topic: t.Name, Index: l.PartitionIndex}
			put(r.positioned, p, r.positioned[p] || l.ErrorCode == 0)
			if _, committed := r.committed[p]; !committed && l.ErrorCode == 0 && (r.s.transactionalID == "" || r.s.commits == 0) {
				put(r.skippedTo, p, l.Offset)
			}
		}
	}
}

// positions is a copy of what the recorder knows about the consumers.
type positions struct {
	groups             map[string]bool
	positioned         map[verdict.Partition]bool
	fetched, committed map[verdict.Partition]int64
}

func (r *recorder) positions() positions {
	r.mu.Lock()
	defer r.mu.Unlock()
	return positions{maps.Clone(r.groups), maps.Clone(r.positioned), maps.Clone(r.fetched), maps.Clone(r.committed)}
}

// complete adds what was recorded to a history that has its records.
func (r *recorder) complete(h *verdict.History) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.Rebalances, h.Inits, h.Commits = slices.Clone(r.rebalances), slices.Clone(r.inits), slices.Clone(r.commits)
	h.Progress, h.Aborts = slices.Clone(r.writes), slices.Clone(r.aborts)
	if !r.s.writes {
		h.Progress = slices.Clone(r.reads)
	}
	if !r.fromStart {
		h.SkippedTo = maps.Clone(r.skippedTo)
	}
	h.Habits = r.habits
	h.Habits.CommitInterval = verdict.Time(r.requests.of(request{api: offsetCommit}).interval)
	h.Habits.BrokerSession = r.s.heartbeat != "" && r.s.heartbeat != classicHeartbeat
	for key := range r.paces {
		if key.topic != r.expect.From && !slices.Contains(h.Stages, key.topic) {
			h.Stages = append(h.Stages, key.topic)
		}
	}
	h.Habits.NeverCommits = r.s.heartbeat != "" && r.s.committedAt == 0
	for _, id := range slices.Sorted(maps.Keys(r.clients)) {
		h.Clients = append(h.Clients, *r.clients[id])
	}
	h.PendingOffsets, h.Advances = r.pendingOffsets(), maps.Clone(r.advances)
	h.Overflow = h.Overflow || r.s.overflow
	r.date(h)
}
