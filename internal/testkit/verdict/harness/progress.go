package harness

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// steadyCommits is how many commits show, after restarts have begun, that a topic is read continuously.
const steadyCommits = 3

// subscription is a topic that a consumer group or a share group reads.
type subscription struct{ group, topic string }

// assignment is a partition of a subscription.
type assignment struct {
	group string
	verdict.Partition
}

// mark is the offset after a record, with the time at which that was written, committed or fetched.
type mark struct {
	offset int64
	at     verdict.Time
}

// pace is how a subscription is read while its group is stable.
type pace struct {
	// steady is true if records are committed without a restart or a rebalance. State that is only loaded at those is not.
	steady, committed bool
	committedAt       verdict.Time
	// promptCommits are those of commits whose records had not been delayed.
	commits, promptCommits int
	// delay is the longest time from the write of a record to its commit.
	delay time.Duration
	// exempt is true if a record has waited longer than that, also after a restart.
	exempt bool
}

// progressLog is the part of the recorder that knows what waits in each partition that the program reads.
type progressLog struct {
	// arrivals has the ends of the visible batches, in order. openEnds has those of open transactions, by transactional id.
	arrivals map[verdict.Partition][]mark
	openEnds map[string]map[verdict.Partition]int64
	// transactionGroups has the group whose offsets a transactional id sent last.
	transactionGroups map[string]string
	paces             map[subscription]pace
	finished          map[assignment]mark
	fetchAdvancedAt   map[verdict.Partition]verdict.Time
	groupUsedAt       map[string]verdict.Time
}

func newProgressLog() progressLog {
	return progressLog{arrivals: map[verdict.Partition][]mark{}, openEnds: map[string]map[verdict.Partition]int64{},
		transactionGroups: map[string]string{}, paces: map[subscription]pace{}, finished: map[assignment]mark{},
		fetchAdvancedAt: map[verdict.Partition]verdict.Time{}, groupUsedAt: map[string]verdict.Time{}}
}

// arrive notes that the records of a partition are visible up to an offset.
func (r *recorder) arrive(p verdict.Partition, end int64) {
	if end > r.end(p) {
		put(r.arrivals, p, append(r.arrivals[p], mark{end, r.now()}))
	}
}

// arriveFrom notes a batch of the program. That of a transaction is visible only after the commit.
func (r *recorder) arriveFrom(transactionalID *string, p verdict.Partition, end int64) {
	if transactionalID == nil || *transactionalID == "" {
		r.arrive(p, end)
		return
	}
	ends := r.openEnds[*transactionalID]
	if ends == nil {
		ends = map[verdict.Partition]int64{}
		put(r.openEnds, *transactionalID, ends)
	}
	put(ends, p, max(ends[p], end))
}

func (r *recorder) end(p verdict.Partition) int64 {
	if list := r.arrivals[p]; len(list) > 0 {
		return list[len(list)-1].offset
	}
	return 0
}

func (r *recorder) subscribe(group, topic string) {
	key := subscription{group, topic}
	put(r.paces, key, r.paces[key])
	put(r.groupUsedAt, group, r.now())
}

// offsetFetch learns subscriptions: in every protocol but that of share groups, a consumer asks for the offsets of its assignment.
func (r *recorder) offsetFetch(q *wire.OffsetFetchRequest) {
	for _, t := range q.Topics {
		r.subscribe(q.GroupId, t.Name)
	}
	for _, g := range q.Groups {
		for _, t := range g.Topics {
			r.subscribe(g.GroupId, cmp.Or(t.Name, r.topicNames[t.TopicId]))
		}
	}
}

// finishUpTo notes a group's commit. A share group finishes records in any order, so each of its acknowledgements is progress.
func (r *recorder) finishUpTo(group string, offsets map[verdict.Partition]int64) {
	now, stableSince := r.now(), r.abandonedAt
	if n := len(r.rebalances); n > 0 {
		stableSince = max(stableSince, r.rebalances[n-1].At)
	}
	for p, offset := range offsets {
		before := r.finished[assignment{group, p}].offset
		if offset <= before && !r.groups[group] {
			continue
		}
		put(r.finished, assignment{group, p}, mark{max(before, offset), now})
		key, list := subscription{group, p.Topic}, r.arrivals[p]
		n := r.paces[key]
		oldest := sort.Search(len(list), func(i int) bool { return list[i].offset > before })
		if oldest < len(list) && list[oldest].offset <= offset && list[oldest].at > stableSince {
			if now > n.committedAt {
				n.commits++
				if time.Duration(now-list[oldest].at) <= frequentInterval+r.requests.commit().interval {
					n.promptCommits++
				}
			}
			n.committedAt, n.delay = now, max(n.delay, time.Duration(now-list[oldest].at))
			n.steady = n.steady || r.period < severeFaults || n.commits >= steadyCommits
		}
		n.committed = true
		put(r.paces, key, n)
	}
}

// ends returns how far each partition is visible.
func (r *recorder) ends() map[verdict.Partition]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	ends := map[verdict.Partition]int64{}
	for p := range r.arrivals {
		ends[p] = r.end(p)
	}
	return ends
}

// endsAt returns how far each partition was visible at a time.
func (r *recorder) endsAt(t verdict.Time) map[verdict.Partition]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	ends := map[verdict.Partition]int64{}
	for p, list := range r.arrivals {
		if n := sort.Search(len(list), func(i int) bool { return list[i].at > t }); n > 0 {
			ends[p] = list[n-1].offset
		}
	}
	return ends
}

// readsPromptly reports whether a group has usually committed the records of a topic without a delay. Faults delay some.
func (r *recorder) readsPromptly(group, topic string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.paces[subscription{group, topic}]
	return n.promptCommits >= steadyCommits && 2*n.promptCommits > n.commits
}

// regularGroups counts the consumer groups that commit continuously, and have been used since a time.
func (r *recorder) regularGroups(since verdict.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := map[string]bool{}
	for key, n := range r.paces {
		share := r.groups[key.group]
		if n.commits >= steadyCommits && !share && r.groupUsedAt[key.group] > since {
			groups[key.group] = true
		}
	}
	return len(groups)
}

// neverRead returns the topics with records that a group has subscribed to, and has neither fetched nor committed.
func (r *recorder) neverRead() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	unread := map[string]bool{}
	for key := range r.paces {
		for p := range r.arrivals {
			if p.Topic == key.topic && p.Topic != r.expect.From && r.end(p) > 1 {
				unread[p.Topic] = true
			}
		}
	}
	for p := range r.arrivals {
		if r.fetched[p] > 0 || r.fetchAdvancedAt[p] > 0 || r.committed[p] > 0 {
			delete(unread, p.Topic)
		}
	}
	return slices.Sorted(maps.Keys(unread))
}

// watch says which partitions have recovered: those that have reached their ends, or have advanced after since.
type watch struct {
	ends  map[verdict.Partition]int64
	since verdict.Time
	// started is when the program last started. A group that it has not used since may have had a generated name.
	started verdict.Time
	// byFetch accepts a fetch as progress, where a commit takes too long. Clients fetch ahead, so that misses a hung worker.
	byFetch bool
	// thorough includes the topics whose records usually wait long.
	thorough bool
}

// lagging returns the partitions that have not recovered, and the longest time that their records usually wait.
func (r *recorder) lagging(w watch) (all []verdict.StalledPartition, delay time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, end := range w.ends {
		for group, n := range r.readersOf(p, w) {
			at := r.finished[assignment{group, p}]
			if w.byFetch {
				at = mark{max(at.offset, r.fetched[p]), max(at.at, r.fetchAdvancedAt[p])}
			}
			// Some programs commit a record only together with a later one.
			if at.offset+1 < end && at.at <= w.since {
				all = append(all, verdict.StalledPartition{Partition: p, Group: group, Offset: at.offset, End: r.end(p), Since: at.at})
				delay = max(delay, n.delay)
			}
		}
	}
	slices.SortFunc(all, func(a, b verdict.StalledPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index), cmp.Compare(a.Group, b.Group))
	})
	return all, delay
}

// readersOf returns the groups that must make progress in a partition. The empty name is a consumer that commits nothing.
func (r *recorder) readersOf(p verdict.Partition, w watch) map[string]pace {
	readers, input := map[string]pace{}, p.Topic == r.expect.From
	_, fetched := r.fetched[p]
	if w.byFetch && !fetched {
		return nil
	}
	subscribed := false
	for key, n := range r.paces {
		if key.topic != p.Topic || !n.committed {
			continue
		}
		subscribed = true
		judged := (n.steady || input) && !n.exempt && r.groupUsedAt[key.group] > w.started
		if judged && (w.thorough || n.delay <= rareInterval) {
			readers[key.group] = n
		}
	}
	if w.byFetch && input && !subscribed {
		readers[""] = pace{}
	}
	return readers
}

// exempt ends the watch over a subscription.
func (r *recorder) exempt(group, topic string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.paces[subscription{group, topic}]
	n.exempt = true
	put(r.paces, subscription{group, topic}, n)
}

// stages describes the topics besides the input that the program's groups read, such as retry topics.
type stages struct {
	// waiting is true if one has uncommitted records. unjudged has those of them that are not known to be read continuously.
	waiting  bool
	unjudged []string
	// delay is the longest time that a record usually waits.
	delay time.Duration
}

func (r *recorder) stages() (s stages) {
	r.mu.Lock()
	defer r.mu.Unlock()
	unjudged := map[string]bool{}
	for key, n := range r.paces {
		if key.topic == r.expect.From || r.s.committedAt == 0 {
			continue
		}
		s.delay = max(s.delay, n.delay)
		for p := range r.arrivals {
			waiting := p.Topic == key.topic && r.committed[p]+1 < r.end(p)
			s.waiting = s.waiting || waiting
			if (waiting && !n.steady) || n.exempt {
				unjudged[key.topic] = true
			}
		}
	}
	s.unjudged = slices.Sorted(maps.Keys(unjudged))
	return s
}
