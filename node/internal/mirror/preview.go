package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/history"
)

// preview finds everything that a failback, a resume or a change of retention removes or replaces, and decides whether it may.
type preview struct {
	*syncer
	image  *catalog.Image
	at     *source.Cluster
	topics []comparedTopic
	cuts   []adminapi.MirrorCut
	result adminapi.MirrorPreview
}

type comparedTopic struct {
	*catalog.Topic
	partitions []comparedPartition
}

type comparedPartition struct {
	// log is nil without a leader here. divergence is valid if err is nil.
	log *inspected
	divergence
	err error
}

func (p *comparedPartition) empty() bool { return p.log != nil && p.log.Start == p.log.End }

func (t *comparedTopic) mayHaveOlderRecords() bool {
	return slices.ContainsFunc(t.partitions, func(p comparedPartition) bool {
		return !p.empty() && (p.err != nil || p.log.Start < p.sourceStart)
	})
}

func newPreview(s *syncer, image *catalog.Image, at *source.Cluster) *preview {
	return &preview{syncer: s, image: image, at: at}
}

func (p *preview) report(r *Report) { r.Cuts, r.Preview, r.Notes = p.cuts, &p.result, p.Notes }

// compareTopics compares each partition with its source, as its leader will.
func (p *preview) compareTopics(topics []*catalog.Topic) {
	logs := p.inspect(topics, "")
	for _, t := range topics {
		compared := comparedTopic{t, make([]comparedPartition, len(t.Partitions))}
		for index := range int32(len(t.Partitions)) {
			one := &compared.partitions[index]
			one.log = logs[partition.ID{Topic: t.ID, Index: index}]
			one.divergence, one.err = p.comparePartition(t, index, one.log)
		}
		p.topics = append(p.topics, compared)
	}
}

func (p *preview) comparePartition(t *catalog.Topic, index int32, log *inspected) (divergence, error) {
	from, err := locate(p.at, t, &catalog.Import{}, index)
	switch {
	case source.IsAbsent(err):
		return divergence{foreign: true}, nil
	case err != nil:
		return divergence{}, err
	case log == nil:
		return divergence{}, errors.New("its leader here has not described it")
	}
	x := comparison{client: p.client, from: from, topic: t.ID, log: log.outline, history: history.Unrecorded(log.End), written: true}
	a, err := p.queryLog(logQuery{ID: log.ID, Kind: queryHistory})
	if err != nil {
		return divergence{}, err
	}
	x.history = a.History.Until(log.End)
	x.read = func(offset int64) ([]byte, error) {
		a, err := p.queryLog(logQuery{ID: log.ID, Kind: queryBatch, Value: offset})
		return a.Batch, err
	}
	return x.run()
}

func (p *preview) evidenceOf(t *comparedTopic) evidence {
	x, there := p.image.Importing(t.ID), p.at.Topic(t.Name)
	e := evidence{topic: t.Name, empty: true, foreign: true}
	takenHere := there.ID != [16]byte{} && cutoverOf(p.image, t.ID).Source == there.ID
	// A resume concerns what has happened at the source since any failover.
	e.failedOver = x == nil && (takenHere || p.history.Topics[t.Name].Cutover.Source == t.ID)
	e.sameTopic = x != nil && there.Err == nil && !recreated(x, there)
	for _, one := range t.partitions {
		e.shared = e.shared || one.shared
		switch {
		case one.empty():
			continue
		case one.err != nil:
			e.uncompared = true
		default:
			e.truncated = e.truncated || one.common < one.log.End
			e.foreign = e.foreign && one.foreign
		}
		e.empty = false
	}
	return e
}

// addRecords judges the compared topics, and lists what those lose that take part. force accepts the loss of newer schema ids.
func (p *preview) addRecords(topics []*catalog.Topic, force bool) (err error) {
	var all []evidence
	for i := range p.topics {
		all = append(all, p.evidenceOf(&p.topics[i]))
	}
	if p.result.Risks, err = judge(all); err != nil {
		return err
	}
	for _, t := range p.topics {
		if slices.Contains(topics, t.Topic) {
			p.addCuts(&t)
		}
	}
	if err := p.addRetention(topics); err != nil {
		return err
	}
	if slices.Contains(namesOf(topics), catalog.SchemasTopic) {
		return p.addSchemas(force)
	}
	return nil
}

func (p *preview) addCuts(t *comparedTopic) {
	compact := p.broker.TopicConfig(p.image, t.Topic).Compact
	for index, one := range t.partitions {
		cut := adminapi.MirrorCut{Topic: t.Name, Partition: int32(index), Start: -1, End: -1}
		switch {
		case one.err != nil:
			p.notef("%s:%d: %v", t.Name, index, one.err)
			p.cuts = append(p.cuts, cut)
			continue
		case one.empty():
			continue
		case one.common >= one.log.End:
			if compact {
				p.notef("if a compacted partition has missed a tombstone, it is copied again, and its records move to a _lost topic")
			}
			continue
		}
		cut.Start, cut.End = max(one.common, one.log.Start), one.log.End
		p.cuts = append(p.cuts, cut)
		if one.log.Start >= one.common {
			continue
		}
		a, err := p.queryLog(logQuery{ID: one.log.ID, Kind: queryCut, Value: one.common})
		if err != nil && !compact {
			p.notef("%s:%d: earlier records may move to a _lost topic too: %v", t.Name, index, err)
			continue
		}
		cut.Start, cut.End = one.copiedAgain(one.log.Start, a.Offset)
		if cut.Start < cut.End {
			p.result.Replaced = append(p.result.Replaced, cut)
		}
	}
}

// addRetention lists the first records that some topics delete, and the configs that they shorten, under the link's rules.
func (p *preview) addRetention(topics []*catalog.Topic) error {
	logs := p.inspect(topics, "")
	for some := range slices.Chunk(topics, 500) {
		configs, err := p.client.Configs(namesOf(some))
		if err != nil {
			return err
		}
		for _, t := range some {
			here, protected := p.broker.TopicConfig(p.image, t), p.link.protects(t.ID)
			rule, there := keepRuleOf(p.link.options().RetentionMs, protected, here), p.adapt(configs[t.Name].Values)
			if rule.belowSource {
				continue
			}
			for _, c := range shorterConfigs(here, there, false) {
				if !protected || c.Name != "cleanup.policy" {
					p.result.Changes = append(p.result.Changes, fmt.Sprintf("topic %s keeps less: %s becomes %s", t.Name, c.Name, c.Value))
				}
			}
			for index := range int32(len(t.Partitions)) {
				p.addDeleted(t, index, logs[partition.ID{Topic: t.ID, Index: index}], rule)
			}
		}
	}
	return nil
}

func (p *preview) addDeleted(t *catalog.Topic, index int32, log *inspected, rule keepRule) {
	start, err := p.startByRule(t, index, log, rule)
	if err != nil {
		p.notef("%s:%d: it is unknown which first records are deleted: %v", t.Name, index, err)
		return
	}
	deleted := adminapi.MirrorCut{Topic: t.Name, Partition: index, Start: log.Start, End: min(start, log.End)}
	for _, saved := range [][]adminapi.MirrorCut{p.cuts, p.result.Replaced} {
		for _, c := range saved {
			if c.Partition == index && c.Topic == t.Name && c.Start >= 0 {
				deleted.End = min(deleted.End, c.Start)
			}
		}
	}
	if deleted.Start < deleted.End {
		p.result.Deleted = append(p.result.Deleted, deleted)
	}
}

func (p *preview) startByRule(t *catalog.Topic, index int32, log *inspected, rule keepRule) (int64, error) {
	switch {
	case log == nil:
		return 0, errors.New("its leader here has not described it")
	case log.Start == log.End || rule.ms < 0:
		return 0, nil
	case !rule.followsSource:
		a, err := p.queryLog(logQuery{ID: log.ID, Kind: queryTime, Value: p.wall() - rule.ms})
		return a.Offset, err
	}
	from, err := locate(p.at, t, &catalog.Import{}, index)
	if err != nil {
		return 0, err
	}
	return sourceLog{client: p.client, from: from}.offset(source.Earliest)
}

// addOffsets adds to the preview how the given committed offsets of this cluster would change. In a failback, the
// source's offsets also replace those that this cluster owns.
func (p *preview) addOffsets(offsets []ownedOffset, failback bool) {
	if len(offsets) == 0 {
		return
	}
	groups, err := p.sourceGroups(p.at, false)
	if err != nil {
		p.notef("not every group whose offsets are replaced is listed: %v", err)
	}
	there, cuts := map[position]int64{}, map[position]int64{}
	for _, g := range groups {
		for _, o := range g.Offsets {
			there[position{g.ID, o.Topic, o.Partition}] = o.Offset
		}
		if g.Share && len(g.Offsets) > 0 {
			p.result.Changes = append(p.result.Changes, fmt.Sprintf("share group %q continues as at the source", g.ID))
		}
	}
	for _, c := range p.cuts {
		cuts[position{"", c.Topic, c.Partition}] = c.Start
	}
	slices.SortFunc(offsets, func(a, b ownedOffset) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	find := func(m map[position]int64, key position) int64 {
		if offset, ok := m[key]; ok {
			return offset
		}
		return -1
	}
	for _, o := range offsets {
		theirs, cut := find(there, position{o.Group, o.Topic, o.Partition}), find(cuts, position{"", o.Topic, o.Partition})
		if to := offsetAfter(o.OwnedOffset, theirs, cut, failback); to != o.Offset {
			change := adminapi.MirrorOffsetChange{Group: o.Group, Topic: o.Topic, Partition: o.Partition, From: o.Offset, To: to}
			p.result.Offsets = append(p.result.Offsets, change)
		}
	}
}

// offsetAfter returns the new value of a committed offset. theirs is the group's offset at the source, and cut is the
// offset from which the partition is truncated. Each of them, and the result, is -1 if there is none.
func offsetAfter(o group.OwnedOffset, theirs, cut int64, failback bool) int64 {
	switch {
	case o.Owner == group.OwnerSource, failback && theirs >= 0:
		return theirs
	case cut >= 0:
		return min(o.Offset, cut)
	}
	return o.Offset
}

// simulate runs a part of a round as a dry run, and lists what it would remove once the source's losses are accepted.
func (p *preview) simulate(part func(*syncer) error) error {
	s := *p.syncer
	s.dryRun, s.previews, s.Notes = true, true, nil
	err := part(&s)
	p.result.Changes = append(p.result.Changes, s.removed...)
	return err
}

// addSettings lists the users, quotas and group configs that a round would remove from an image, or replace.
func (p *preview) addSettings(image *catalog.Image) error {
	return p.simulate(func(s *syncer) error {
		s.readShareGroups(p.at)
		return s.copySettings(image, p.at)
	})
}

// approve refuses an operation with risks, unless its request shows that the operator has seen this preview.
func (p *preview) approve(accepted string, dryRun bool) error {
	if len(p.result.Risks) == 0 {
		return nil
	}
	// The ends are left out, because they move while the operator reads.
	seen := fmt.Append(nil, p.at.ID, p.result.Risks)
	for _, c := range p.cuts {
		seen = fmt.Appendf(seen, " %s:%d:%d", c.Topic, c.Partition, c.Start)
	}
	var approved bool
	p.result.Code, approved = adminapi.ApproveRisks(seen, accepted, dryRun)
	if approved {
		return nil
	}
	risks := strings.Join(p.result.Risks, "; ")
	if accepted != "" {
		return fmt.Errorf("%q is not the code of the present preview: %.300s; read it again with --dry-run", accepted, risks)
	}
	return fmt.Errorf("%.300s; check the source's address, and read the preview of --dry-run, which has the code for --accept-unknown-history", risks)
}
