package clientusage

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/host"
)

const (
	// slots is the number of periods that a row remembers, including the current one.
	slots = 3
	// maxTopics limits the topics of a row.
	maxTopics = 32
	// requestWeight is the number of bytes that a request is worth when clients are compared.
	requestWeight = 4 << 10
)

// row has the counts of one client. Rows are reused, so that those which connections still point to need no memory.
type row struct {
	lock host.Mutex
	// identity changes only under the table's lock, and serial under both locks.
	identity adminapi.ClientIdentity
	serial   uint64
	usage
}

// usage is a client's counts in each slot.
type usage struct {
	// period is the number of the current period, and activeUntil that of the first in which all slots are empty.
	period, activeUntil int64
	// rank is the weight of all requests, halved with each period, plus what the row has inherited.
	rank        int64
	connections int
	counts      [slots]adminapi.ClientCounts
	topics      []topicUsage
	// omittedUntil is the first period in which no evicted topic would have counts.
	omittedUntil int64
	symptoms     []symptomUsage
	// waitsUntil is the period in which the client's last throttle time ends.
	waitsUntil int64
}

type topicUsage struct {
	name   string
	rank   int64
	counts [slots]adminapi.RecordCounts
}

type symptomUsage struct {
	kind     adminapi.SymptomKind
	counts   [slots]int64
	evidence adminapi.Evidence
}

func weight(c *adminapi.ClientCounts) int64 { return c.BytesIn + c.BytesOut + requestWeight*c.Requests }

// advance moves to a period, unless another connection has already moved beyond it, and returns the current slot.
func (u *usage) advance(period int64) int {
	if period > u.period {
		u.expire(period)
	}
	return int(u.period % slots)
}

func (u *usage) expire(period int64) {
	passed := period - u.period
	for n := range min(passed, slots) {
		slot := (period - n) % slots
		u.counts[slot] = adminapi.ClientCounts{}
		for i := range u.topics {
			u.topics[i].counts[slot] = adminapi.RecordCounts{}
		}
		for i := range u.symptoms {
			u.symptoms[i].counts[slot] = 0
		}
	}
	u.period = period
	u.rank >>= passed
	for i := range u.topics {
		u.topics[i].rank >>= passed
	}
	u.topics = slices.DeleteFunc(u.topics, func(t topicUsage) bool { return t.counts == [slots]adminapi.RecordCounts{} })
}

func (u *usage) active() bool { return u.period < u.activeUntil }

// maxWait is the longest throttle time that a client is told.
const maxWait = 10 * time.Minute

// noteThrottle records for how long a request's client waits. A client that transfers records again has stopped that.
func (u *usage) noteThrottle(request *adminapi.ClientCounts) {
	if request.Throttled > 0 || request.Produces+request.Fetches > 0 {
		u.waitsUntil = u.period + int64(min(time.Duration(request.ThrottleNanos), maxWait)/periodLength)
	}
}

// remainingWait returns what is left of a connected client's throttle time, in whole periods.
func (u *usage) remainingWait() time.Duration {
	if u.connections == 0 {
		return 0
	}
	return time.Duration(max(u.waitsUntil-u.period, 0)) * periodLength
}

func (u *usage) add(slot int, c *adminapi.ClientCounts) {
	u.counts[slot].Add(c)
	u.rank += weight(c)
	u.activeUntil = u.period + slots
}

// addTopic replaces the lightest topic if there is no space. The new one inherits its rank; see set.
func (u *usage) addTopic(slot int, name string, c *adminapi.RecordCounts) {
	t := u.topic(name)
	t.counts[slot].Add(c)
	t.rank += c.ProducedBytes + c.FetchedBytes
}

func (u *usage) topic(name string) *topicUsage {
	lightest := 0
	for i := range u.topics {
		if u.topics[i].name == name {
			return &u.topics[i]
		}
		if u.topics[i].rank < u.topics[lightest].rank {
			lightest = i
		}
	}
	if len(u.topics) < maxTopics {
		u.topics = append(u.topics, topicUsage{name: name})
		return &u.topics[len(u.topics)-1]
	}
	u.topics[lightest] = topicUsage{name: name, rank: u.topics[lightest].rank}
	u.omittedUntil = u.period + slots
	return &u.topics[lightest]
}

func (u *usage) addSymptom(slot int, kind adminapi.SymptomKind, count int64, e *adminapi.Evidence) {
	i := 0
	for i < len(u.symptoms) && u.symptoms[i].kind != kind {
		i++
	}
	if i == len(u.symptoms) {
		u.symptoms = append(u.symptoms, symptomUsage{kind: kind})
	}
	u.symptoms[i].counts[slot] += count
	u.symptoms[i].evidence = *e
}

// absorb adds the counts of an evicted row. Both must be in the same period.
func (u *usage) absorb(other *usage) {
	activeUntil := max(u.activeUntil, other.activeUntil)
	for slot := range slots {
		u.add(slot, &other.counts[slot])
		for i := range other.topics {
			u.addTopic(slot, other.topics[i].name, &other.topics[i].counts[slot])
		}
		for i := range other.symptoms {
			s := &other.symptoms[i]
			u.addSymptom(slot, s.kind, s.counts[slot], &s.evidence)
		}
	}
	u.activeUntil = activeUntil
	u.omittedUntil = max(u.omittedUntil, other.omittedUntil)
}

// report sums the slots. The topics are sorted, the busiest first.
func (u *usage) report(identity adminapi.ClientIdentity) adminapi.ClientUsage {
	r := adminapi.ClientUsage{ClientIdentity: identity, Connections: u.connections, TopicsOmitted: u.period < u.omittedUntil}
	r.WaitSeconds = int64(u.remainingWait() / time.Second)
	for slot := range slots {
		r.ClientCounts.Add(&u.counts[slot])
	}
	for i := range u.topics {
		t := adminapi.TopicUsage{Topic: u.topics[i].name}
		for slot := range slots {
			t.Add(&u.topics[i].counts[slot])
		}
		r.Topics = append(r.Topics, t)
	}
	slices.SortStableFunc(r.Topics, func(a, b adminapi.TopicUsage) int {
		return cmp.Compare(b.ProducedBytes+b.FetchedBytes, a.ProducedBytes+a.FetchedBytes)
	})
	for i := range u.symptoms {
		s := adminapi.Symptom{Kind: u.symptoms[i].kind, Evidence: u.symptoms[i].evidence}
		for _, count := range u.symptoms[i].counts {
			s.Count += count
		}
		if s.Count > 0 {
			r.Symptoms = append(r.Symptoms, s)
		}
	}
	return r
}
