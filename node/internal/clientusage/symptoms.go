package clientusage

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// A batch is tiny if it is below both sizes.
	tinyRecords, tinyBytes = 4, 4 << 10
	// A connection is short if its requests end within shortLife, and at most shortSends of them have batches.
	shortLife, shortSends = 10 * time.Second, 5
	// OldAge is the age from which the records of a backlog count as old.
	OldAge = 5 * time.Minute
)

// pace is how often one connection may do something before that is a symptom: once per interval, and burst times more.
type pace struct {
	interval time.Duration
	burst    int
}

var (
	tinyBatchPace    = pace{50 * time.Millisecond, 40}
	singleCommitPace = pace{100 * time.Millisecond, 20}
	producerIDPace   = pace{2 * time.Second, 5}
	// The burst covers the retries during a leader election.
	errorPace = pace{500 * time.Millisecond, 40}
)

// exceeded counts an event in a leaky bucket that is empty at *drained, and reports whether the bucket overflows.
func (p pace) exceeded(drained *host.Instant, now host.Instant) bool {
	full := now.Add(p.interval * time.Duration(p.burst))
	*drained = min(max(*drained, now).Add(p.interval), full.Add(2*p.interval))
	return *drained > full
}

// history is what a connection remembers in order to recognize symptoms.
type history struct {
	requests, sends int64
	// lastTopic is that of the last send.
	lastTopic string
	// These are the buckets of the paces.
	tinyBatches, singleCommits, producerIDs, errors host.Instant
	// failure describes the last error, and lastFailed says whether that was in the last request.
	failure    *adminapi.Evidence
	lastFailed bool
	// commits is nil until the first one.
	commits *commitHistory
}

// oldRecords are those in one response. The topic and the age are of one of the partitions.
type oldRecords struct {
	bytes int64
	topic string
	age   time.Duration
}

// FetchedOld notes that batches of Fetched are from a backlog, and at least OldAge old.
func (k *Connection) FetchedOld(topic string, bytes int64, age time.Duration) {
	k.old = oldRecords{k.old.bytes + bytes, topic, age}
}

// findings are the symptoms of a request: at most one of its API, and an error loop.
type findings struct {
	list [2]adminapi.Symptom
	n    int
}

// note adds a symptom, and returns its evidence for the caller to complete.
func (k *Connection) note(found *findings, kind adminapi.SymptomKind, count int64) *adminapi.Evidence {
	s := &found.list[found.n]
	found.n++
	s.Kind, s.Count, s.Connection = kind, count, k.remote
	return &s.Evidence
}

// examine finds the symptoms of a request.
func (k *Connection) examine(r *Request, c *adminapi.ClientCounts, found *findings) {
	k.lastFailed = r.Error != wire.ErrNone
	if k.lastFailed {
		k.examineFailure(r, found)
	}
	switch {
	case c.Batches > 0:
		k.sends++
		k.lastTopic = k.topics[0].Topic
		tiny := c.ProducedRecords < tinyRecords*c.Batches && c.ProducedBytes < tinyBytes*c.Batches
		if tiny && tinyBatchPace.exceeded(&k.tinyBatches, r.At) {
			k.note(found, adminapi.SymptomTinyBatches, 1).Topic = k.lastTopic
		}
	case k.old.bytes > 0:
		e := k.note(found, adminapi.SymptomOldRecords, k.old.bytes)
		e.Topic, e.AgeSeconds = k.old.topic, int64(k.old.age/time.Second)
	case c.ProducerIDs > 0:
		// Frameworks such as Flink take a transactional producer's ID at each checkpoint.
		q, ok := r.Message.(*wire.InitProducerIdRequest)
		if ok && q.TransactionalId == nil && producerIDPace.exceeded(&k.producerIDs, r.At) {
			k.note(found, adminapi.SymptomNewProducerIDs, 1)
		}
	case !k.lastFailed && (r.API == wire.KeyOffsetCommit || r.API == wire.KeyTxnOffsetCommit):
		k.examineCommit(r, found)
	}
}

func (k *Connection) examineFailure(r *Request, found *findings) {
	if k.failure == nil {
		k.failure = new(adminapi.Evidence)
	}
	*k.failure = adminapi.Evidence{
		Connection: k.remote, API: wire.Name(r.API), Error: r.Error.String(),
		Topic: k.table.nameOf(failedTopic(r)), Group: wholeName(groupOf(r.Message)),
	}
	if errorPace.exceeded(&k.errors, r.At) {
		*k.note(found, adminapi.SymptomErrorLoop, 1) = *k.failure
	}
}

func (k *Connection) examineCommit(r *Request, found *findings) {
	if k.commits == nil {
		k.commits = new(commitHistory)
	}
	c := commitOf(r.Message)
	if k.commits.advancesByOne(&c) && singleCommitPace.exceeded(&k.singleCommits, r.At) {
		e := k.note(found, adminapi.SymptomSingleCommits, 1)
		e.Topic, e.Group = k.table.nameOf(c.topic), wholeName(groupOf(r.Message))
	}
}

// examineEnd finds the symptoms of a client that reconnects instead of repeating a request.
func (k *Connection) examineEnd(found *findings) {
	switch {
	case k.last.Sub(k.opened) >= shortLife:
	case k.lastFailed:
		*k.note(found, adminapi.SymptomErrorLoop, 1) = *k.failure
	case k.sends > 0 && k.sends <= shortSends:
		k.note(found, adminapi.SymptomShortConnections, 1).Topic = k.lastTopic
	}
}
