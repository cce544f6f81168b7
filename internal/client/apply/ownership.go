package apply

import (
	"cmp"
	"slices"
)

// owns reports whether an own record exists, and is about the item that the cluster has now.
func (p *Plan) owns(key recordKey) bool {
	r := p.ledger.records[key]
	if key.Type != recordOwn || r == nil || p.state.items[key.ID] == nil {
		return false
	}
	return key.Kind != kindTopic || (r.TopicID != "" && r.TopicID == p.state.topicID(key.ID))
}

func (p *Plan) ownEntry(it *item, topicID string) entry {
	return entry{recordKey{recordOwn, it.file.owner, it.ID}, &record{source: p.sourceOf(it), TopicID: topicID}}
}

// rival returns an owner outside the files that has claimed an item first, or "". Any number of owners may name an ACL.
func (l *ledger) rival(spec *Spec, it *item) string {
	mine := l.records[recordKey{recordNamed, it.file.owner, it.ID}]
	for _, key := range l.claims[it.ID] {
		if key.Type == recordDropped {
			continue
		}
		earlier := mine == nil || l.records[key].offset < mine.offset
		if key.Owner != it.file.owner && earlier && it.Kind != kindACL && spec.fileOf(key.Owner) == nil {
			return key.Owner
		}
	}
	return ""
}

const rivalProblem = "it belongs to the owner %s; remove it from that file and apply both files together, or take it over with --adopt"

// recordNaming keeps the file and the topic's ID up to date, which an unowned item has in no other record.
func (p *Plan) recordNaming(it *item) {
	key := recordKey{recordNamed, it.file.owner, it.ID}
	now := &record{source: p.sourceOf(it), TopicID: p.state.topicID(it.ID)}
	if old := p.ledger.records[key]; old != nil {
		current := old.source == now.source && old.TopicID == now.TopicID
		if current || p.owns(recordKey{recordOwn, key.Owner, it.ID}) {
			return
		}
		now.Since = &old.offset
	}
	p.entries = append(p.entries, entry{key, now})
}

// claim plans the ledger's records for a declared item.
func (p *Plan) claim(it *item) {
	owner := it.file.owner
	if rival := p.ledger.rival(p.spec, it); rival != "" && !p.options.Adopt {
		p.fail(it, rivalProblem, rival)
		return
	}
	p.recordNaming(it)
	p.entries = append(p.entries, p.ledger.erasures(owner, it.ID, recordDropped)...)
	mine := recordKey{recordOwn, owner, it.ID}
	owned := p.owns(mine)
	for _, key := range p.ledger.claims[it.ID] {
		moved := p.spec.fileOf(key.Owner) != nil
		if key.Owner != owner && it.Kind != kindACL && (moved || p.options.Adopt || key.Type == recordDropped) {
			owned = owned || (moved && p.owns(key))
			p.entries = append(p.entries, entry{key: key})
		}
	}
	if p.state.items[it.ID] == nil {
		return
	}
	switch {
	case owned:
	case p.options.Adopt:
		p.Adopted++
	default:
		p.Unowned++
		// An own record is about an earlier topic of this name, and would make this one count as never declared.
		p.entries = append(p.entries, p.ledger.erasures(owner, it.ID, recordOwn)...)
		return
	}
	if e := p.ownEntry(it, p.state.topicID(it.ID)); !p.owns(mine) || p.ledger.records[mine].source != e.value.source {
		p.entries = append(p.entries, e)
	}
}

// items returns the declared items that a change sets.
func (ch *Change) items() []*item {
	switch {
	case ch.item == nil:
		return nil
	case ch.Action == Create:
		return append([]*item{ch.item}, ch.item.configs...)
	}
	return []*item{ch.item}
}

// entriesAfter returns the records that follow from changes which this run has made.
func (p *Plan) entriesAfter(changes []*Change) (entries []entry) {
	for _, ch := range changes {
		if ch.Action == Delete { // the item stays recorded until it is seen to be gone
			entries = append(entries, p.droppedEntry(ch.Owner, ch.ID))
			entries = append(entries, entry{key: recordKey{recordOwn, ch.Owner, ch.ID}}, entry{key: recordKey{Type: recordSecret, ID: ch.ID}})
		}
		for _, it := range ch.items() {
			if ch.Action == Create && ch.Kind != kindSchema {
				entries = append(entries, p.ownEntry(it, cmp.Or(ch.topicID, p.state.topicID(it.ID))))
			}
			if ch.hashes(it) {
				entries = append(entries, secretEntry(it, ""))
			}
		}
	}
	return entries
}

// entriesBefore returns the records to write before the first change. They include the removal of hashes that will be outdated.
func (p *Plan) entriesBefore() []entry {
	entries := slices.Concat(p.ledger.respelled, p.entries, p.replaced)
	for _, ch := range p.Changes {
		for _, it := range ch.items() {
			if r := p.ledger.secret(it.ID); r != nil {
				entries = append(entries, secretEntry(it, ""))
			}
		}
	}
	return entries
}
