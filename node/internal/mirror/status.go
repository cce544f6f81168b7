package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition"
)

const sourceDeletedText = "it does not exist at the source: delete it here, or fail it over to keep it"

// brokerStatus is the response of callStatus.
type brokerStatus struct {
	Topics []ledTopic
	Synced *syncStatus
	// Held are the groups that wait, from the active controller.
	Held []adminapi.MirrorMovingGroup `json:",omitempty"`
	// Refused are the topics that clients could not create.
	Refused []string `json:",omitempty"`
}

type ledTopic struct {
	ID         catalog.ID
	Name       string
	Partitions []PartitionStatus
	// Confirmed has the age of progress.confirmed for each partition.
	Confirmed []time.Duration `json:",omitempty"`
	// Traffic has an entry for each partition that a rolling mirror copies.
	Traffic []traffic `json:",omitempty"`
}

// localStatus describes the partitions of a mirror that this broker leads.
func (s *Service) localStatus(name *string) (status brokerStatus) {
	image := s.broker.Store.Catalog()
	r, running := s.runners.Load().Get(ordered.String(*name))
	if running {
		status.Synced, status.Held = r.synced.Load(), *r.held.Load()
		status.Refused = r.refusedTopics(image)
	}
	for t, x := range topicsOf(image, *name) {
		led := ledTopic{ID: t.ID, Name: t.Name}
		rolling := s.rollingOf(image, t.ID)
		for index := range int32(len(t.Partitions)) {
			at, _, err := s.imports.Leading(image, partition.ID{Topic: t.ID, Index: index})
			if err != nil {
				continue
			}
			v := at.Log.View()
			p := PartitionStatus{Partition: index, Leader: s.broker.Config.NodeID, LeaderEpoch: at.LeaderEpoch, Start: v.LogStart, LastStable: v.LastStable,
				End: v.End, SourceEnd: -1, Writable: !x.Active && v.Import.Number == x.Number}
			var confirmed host.Instant
			if running && x.Active {
				r.update(at.ID, func(seen *progress) {
					seen.describe(&p, v, s.broker.Host.Clock)
					confirmed = seen.confirmed
					if rolling != nil {
						led.Traffic = append(led.Traffic, seen.traffic(rolling.Link, s.now()))
					}
				})
				p.Matched = p.Matched && v.Import.Number == x.Number
			}
			led.Partitions = append(led.Partitions, p)
			led.Confirmed = append(led.Confirmed, s.now().Sub(confirmed))
		}
		status.Topics = append(status.Topics, led)
	}
	return status
}

func (p *progress) describe(out *PartitionStatus, v *partition.View, clock host.Clock) {
	out.SourceEnd, out.Rate, out.Skipped, out.Paused, out.Reason = p.sourceEnd, p.rate, p.skipped, p.paused(clock.Now()), p.note
	out.Matched = v.Import.Matched && p.failure == nil && p.sourceEnd >= 0
	if p.note == noteComparing {
		out.ReasonCode = codeComparing
	}
	if p.failure != nil {
		out.Reason, out.ReasonCode = p.failure.Error(), codeOf(p.failure)
	}
	if out.Reason == "" && p.uncomparedEnd > 0 {
		out.Reason = fmt.Sprintf("%s below offset %d, which it had deleted", noteUncompared, p.uncomparedEnd)
		out.ReasonCode = codeUncompared
	}
	wall, current := clock.Wall().UnixMilli(), p.current.UnixMilli()
	if v.MaxTimestamp <= wall {
		current = max(current, v.MaxTimestamp)
	}
	// An idle source confirms its end with each fetch.
	if age := wall - current; current > 0 && (p.sourceEnd > v.End || age > idleAge.Milliseconds()) {
		out.LagSeconds = float64(max(age, 0)) / 1000
	}
}

// gathered is what the reachable brokers report of a mirror.
type gathered struct {
	partitions map[partition.ID]*PartitionStatus
	// confirmed is an instant by which a matched partition was still a prefix of its source.
	confirmed map[partition.ID]host.Instant
	synced    syncStatus
	traffic   map[partition.ID]traffic
	held      []adminapi.MirrorMovingGroup
	refused   []string
}

// liveBrokers returns the brokers that this one can reach.
func (s *Service) liveBrokers() (ids []int32) {
	for _, b := range s.broker.Store.Catalog().Brokers.All {
		if s.broker.Store.Alive(b.Node) {
			ids = append(ids, b.Node)
		}
	}
	return ids
}

func (s *Service) gather(name string) gathered {
	ids := s.liveBrokers()
	reports, began := make([]brokerStatus, len(ids)), s.now()
	all := gathered{partitions: map[partition.ID]*PartitionStatus{}, confirmed: map[partition.ID]host.Instant{}}
	all.traffic = map[partition.ID]traffic{}
	_ = s.tasks.Tasks().Each("mirror.status", len(ids), len(ids), func(i int) error {
		reports[i], _ = s.status.To(ids[i], &name, 2*time.Second) // its partitions then have no leader
		return nil
	})
	for _, r := range reports {
		all.refused = append(all.refused, r.Refused...)
		if len(r.Held) > 0 {
			all.held = r.Held
		}
		if r.Synced != nil {
			all.synced = *r.Synced
		}
		for _, t := range r.Topics {
			for i, p := range t.Partitions {
				id := partition.ID{Topic: t.ID, Index: p.Partition}
				if other := all.partitions[id]; other != nil && other.LeaderEpoch >= p.LeaderEpoch {
					continue
				}
				all.partitions[id] = &p
				delete(all.traffic, id)
				if i < len(t.Traffic) {
					all.traffic[id] = t.Traffic[i]
				}
				delete(all.confirmed, id)
				if i < len(t.Confirmed) {
					all.confirmed[id] = began.Add(-t.Confirmed[i])
				}
			}
		}
	}
	return all
}

func (g gathered) topic(t *catalog.Topic) TopicStatus {
	partitions := make([]PartitionStatus, len(t.Partitions))
	for index := range int32(len(partitions)) {
		missing := PartitionStatus{Partition: index, Leader: -1, SourceEnd: -1, Reason: "the partition has no leader here"}
		partitions[index] = *cmp.Or(g.partitions[partition.ID{Topic: t.ID, Index: index}], &missing)
	}
	status := summarize(t.Name, partitions)
	if why := g.synced.Topics[t.Name]; why != "" && status.State != adminapi.MirrorPaused {
		status.Reason = why
	}
	if slices.Contains(g.synced.Deleted, t.Name) {
		status.State, status.SourceDeleted = adminapi.MirrorPaused, true
		status.Reason = sourceDeletedText
	}
	return status
}

// summarize returns the status of a topic that has not failed over.
func summarize(name string, partitions []PartitionStatus) TopicStatus {
	t := TopicStatus{Topic: name, State: adminapi.MirrorMirroring, Progress: 1, Partitions: partitions}
	held, rate, known := int64(0), 0.0, true
	code := "" // of t.Reason
	for _, p := range partitions {
		firstPaused := p.Paused && t.State != adminapi.MirrorPaused
		moreUrgent := p.Reason != "" && code == codeUncompared
		if firstPaused || moreUrgent || t.Reason == "" {
			t.Reason, code = p.Reason, p.ReasonCode
		}
		if p.Paused {
			t.State = adminapi.MirrorPaused
		}
		t.Lag += max(p.SourceEnd-p.End, 0)
		t.LagSeconds = max(t.LagSeconds, p.LagSeconds)
		known = known && p.SourceEnd >= 0
		held += p.End - p.Start
		rate += p.Rate
	}
	switch {
	case !known:
		t.Lag, t.Progress, t.SecondsLeft = -1, 0, -1
	case t.Lag > 0:
		t.Progress, t.SecondsLeft = float64(held)/float64(held+t.Lag), -1
		if rate > 0 {
			t.SecondsLeft = min(float64(t.Lag)/rate, 1e9)
		}
	}
	farBehind := t.Lag > 0 && (t.LagSeconds > 5 || t.Progress < 0.9)
	if t.State != adminapi.MirrorPaused && (!known || code == codeComparing || farBehind) {
		t.State = adminapi.MirrorCopying
	}
	return t
}

func (s *Service) statusOf(image *catalog.Image, l *Link) Status {
	g := s.gather(l.Name)
	status := Status{Mirror: l.MirrorLink, Problems: append([]string{}, g.synced.Problems...), Groups: g.synced.Groups, GroupsAt: g.synced.GroupsAt,
		GroupsInUse: slices.Clone(g.synced.InUse), Options: l.Options, Topics: []TopicStatus{}}
	status.Mirror.Failback, status.Mirror.FailedOver = nil, nil
	status.Notes = slices.Concat(g.synced.Notes, l.protectionNotes(image))
	for _, e := range l.copiedWriteDenials(image) {
		status.Notes = append(status.Notes, writeDenialText(e))
	}
	status.Rolling = s.rollingStatus(image, l, g)
	absent := maps.Clone(g.synced.Topics)
	for t, x := range topicsOf(image, l.Name) {
		one := g.topic(t)
		gap := l.skippedText(one)
		if one.Reason == "" {
			one.Reason = gap
		} else if gap != "" {
			one.Reason += "; " + gap
		}
		if !x.Active {
			if _, own := slices.BinarySearch(l.FailedOver, t.Name); !own { // it was an earlier mirror of this name
				continue
			}
			one = TopicStatus{Topic: t.Name, State: adminapi.MirrorFailedOver, Progress: 1, Partitions: one.Partitions}
			if late, known := g.synced.Late[t.Name]; !known {
				one.Lag, one.Reason = -1, "it is unknown whether the source has taken writes since"
			} else if late > 0 {
				one.Lag, one.Reason = late, g.synced.lateReason(l.Name, t.Name)
			}
		}
		truncated := func(p PartitionStatus) bool { return p.ReasonCode == codeTruncated }
		if t.Name == catalog.SchemasTopic && slices.ContainsFunc(one.Partitions, truncated) {
			status.Problems = append(status.Problems, "the source has lost schemas, and may assign their ids again: "+
				"records that are copied from now on may decode wrongly here")
		}
		delete(absent, t.Name)
		status.Topics = append(status.Topics, one)
	}
	for _, name := range slices.Sorted(maps.Keys(absent)) {
		status.Topics = append(status.Topics, TopicStatus{Topic: name, State: adminapi.MirrorPaused, Reason: absent[name], Lag: -1, SecondsLeft: -1, Partitions: []PartitionStatus{}})
	}
	return status
}
