package apply

import (
	"cmp"
	"fmt"
	"slices"
)

// Kept is something that a file has declared and no longer does, and that stays.
type Kept struct {
	ID
	Owner  string `json:"owner"`
	Reason string `json:"reason"`
	// Remains means that later runs list it too. It is false for what is released, and for another topic of the same name.
	Remains bool `json:"remains"`

	// unwanted means that no file declares it, and that it is of a kind that can be pruned.
	unwanted bool
}

// drop is an item that the ledger has for an owner, whose file no longer declares it.
type drop struct {
	ID
	owner string
}

// drops returns those of the files' owners. A topic precedes its configs.
func (p *Plan) drops() (drops []drop) {
	owners, declared := map[string]bool{}, map[drop]bool{}
	for _, f := range p.spec.files {
		owners[f.owner] = true
		for _, it := range f.items {
			declared[drop{it.ID, f.owner}] = true
		}
	}
	for _, keys := range p.ledger.claims {
		for _, key := range keys {
			if d := (drop{key.ID, key.Owner}); owners[d.owner] && !declared[d] {
				drops = append(drops, d)
			}
		}
	}
	return sortDrops(drops)
}

func sortDrops(drops []drop) []drop {
	slices.SortFunc(drops, func(a, b drop) int { return cmp.Or(a.ID.compare(b.ID), cmp.Compare(a.owner, b.owner)) })
	return slices.Compact(drops)
}

func (p *Plan) droppedEntry(owner string, id ID) entry {
	return entry{recordKey{recordDropped, owner, id}, &record{source: p.ledger.claim(owner, id).source, TopicID: p.state.topicID(id)}}
}

// gone reports whether the cluster is known to lack a dropped item. A topic that was created again is another one.
func (p *Plan) gone(d drop) bool {
	if p.state.items[d.ID] == nil {
		return p.state.whyUnknown(d.ID) == nil
	}
	recorded := p.ledger.claim(d.owner, d.ID).TopicID
	return recorded != "" && recorded != p.state.topicID(d.ID)
}

// prune plans what happens to the items that files have dropped: each one that may still exist is deleted or listed.
// declared has an owner for each item of the files.
func (p *Plan) prune(drops []drop, declared map[ID]string) {
	deleted := map[ID]bool{}
	var kept []Kept
	for _, d := range drops {
		f, recorded := p.spec.fileOf(d.owner), p.ledger.claim(d.owner, d.ID).source
		switch {
		case declared[d.ID] != "" && d.Kind != kindACL: // claim has moved it to another file
		case p.gone(d):
			p.entries = append(p.entries, p.ledger.erasures(d.owner, d.ID, claimTypes...)...)
			if p.state.items[d.ID] != nil && d.Key == "" {
				kept = append(kept, Kept{ID: d.ID, Owner: d.owner, Reason: "it was deleted and created again by someone else"})
			}
		case p.foreign(f, recorded):
			kept = append(kept, p.keepForeign(d, p.doubt(f, recorded)))
		case p.options.Release:
			p.checkSource(d, "release")
			p.entries = append(p.entries, p.ledger.erasures(d.owner, d.ID, claimTypes...)...)
			p.Released++
			kept = append(kept, Kept{ID: d.ID, Owner: d.owner, Reason: "--release leaves it in the cluster, and later runs do not list it"})
		default:
			p.recordDrop(d)
			other := cmp.Or(declared[d.ID], p.declarerOutside(d.ID))
			if reason := p.whyKept(d, other); reason != "" {
				kept = append(kept, Kept{ID: d.ID, Owner: d.owner, Reason: reason, Remains: true, unwanted: other == "" && d.Kind != kindSchema})
			} else if !deleted[d.ID] && !deleted[d.resource()] {
				p.checkSource(d, "prune")
				deleted[d.ID] = true
				found := p.state.items[d.ID]
				p.Changes = append(p.Changes, &Change{Action: Delete, ID: d.ID, Owner: d.owner, From: p.shownValue(d.ID, found), found: found})
			}
		}
	}
	listed := map[drop]bool{}
	for _, k := range kept {
		// A topic or a subject stands for its configs, and a shared ACL may be deleted for another of its owners.
		if !listed[drop{k.resource(), k.Owner}] && !deleted[k.resource()] {
			listed[drop{k.ID, k.Owner}] = true
			p.Kept = append(p.Kept, k)
		}
	}
}

// keepForeign leaves the records of another file with the same owner as they are.
func (p *Plan) keepForeign(d drop, reason string) Kept {
	switch {
	case p.options.Prune:
		p.checkSource(d, "prune")
	case p.options.Release:
		p.checkSource(d, "release")
	}
	return Kept{ID: d.ID, Owner: d.owner, Reason: reason, Remains: true, unwanted: d.Kind != kindSchema}
}

// recordDrop removes the named record, which keeps other owners from taking or pruning the item. An own or a dropped record comes
// first, so that a run which ends in between loses nothing.
func (p *Plan) recordDrop(d drop) {
	if len(p.ledger.erasures(d.owner, d.ID, recordOwn, recordDropped)) == 0 {
		p.entries = append(p.entries, p.droppedEntry(d.owner, d.ID))
	}
	p.entries = append(p.entries, p.ledger.erasures(d.owner, d.ID, recordNamed)...)
}

// whyKept returns "" for an item that is to be deleted. other is an owner that declares it, or "".
func (p *Plan) whyKept(d drop, other string) string {
	own := recordKey{recordOwn, d.owner, d.ID}
	if unknown := p.state.whyUnknown(d.ID); unknown != nil {
		if p.options.Prune && p.ledger.records[own] != nil {
			p.failDrop(d, "prune", fmt.Sprintf("its state is unknown: %v", unknown))
		}
		return "its state is unknown"
	}
	adopts := p.options.Prune && p.options.Adopt
	switch {
	case other != "":
		return "another owner declares it: " + other + "; " + retirement(other)
	case d.Kind == kindSchema:
		return "schemas and their compatibility levels are never pruned; see `millrace schema --help`"
	case !p.owns(own) && !adopts:
		return "the file does not own it; --prune --adopt deletes it" + p.caution(p.spec.fileOf(d.owner), p.ledger.claim(d.owner, d.ID).source)
	case !p.options.Prune:
		return "--prune deletes it"
	}
	return ""
}

// checkSource refuses to act on an owned item that may be missing from its file although nobody has removed it.
func (p *Plan) checkSource(d drop, verb string) {
	own := p.ledger.records[recordKey{recordOwn, d.owner, d.ID}]
	if own == nil || p.options.Adopt {
		return
	}
	if doubt := p.doubt(p.spec.fileOf(d.owner), own.source); doubt != "" {
		p.failDrop(d, verb, doubt)
	}
}

func (p *Plan) failDrop(d drop, verb, why string) {
	p.problems = append(p.problems, fmt.Sprintf("%s: cannot %s %v: %s", p.spec.fileOf(d.owner).path, verb, d.ID, why))
}

// declarerOutside returns the owner of a file that declares an item and is not part of this run, or "".
func (p *Plan) declarerOutside(id ID) string {
	for _, owner := range p.ledger.declarers(id) {
		if p.spec.fileOf(owner) == nil {
			return owner
		}
	}
	return ""
}

// checkDeletions takes the changes of an earlier plan. It returns what they should have deleted and the cluster still has, and the
// entries that remove the records of what is gone.
func (p *Plan) checkDeletions(changes []*Change) (present []string, entries []entry) {
	deleted := map[ID]bool{}
	for _, ch := range changes {
		if ch.Action == Delete {
			deleted[ch.ID] = true
		}
	}
	for _, d := range p.drops() {
		switch {
		case !deleted[d.ID] && !deleted[d.resource()]:
		case p.gone(d):
			entries = append(entries, p.ledger.erasures(d.owner, d.ID, claimTypes...)...)
		case p.state.items[d.ID] != nil:
			present = append(present, d.String())
		}
	}
	return present, entries
}

// Remaining returns the kept items that later runs list too.
func (p *Plan) Remaining() []Kept {
	return slices.DeleteFunc(slices.Clone(p.Kept), func(k Kept) bool { return !k.Remains })
}

// Unresolved counts the differences that the plan's changes leave: superseded schemas, and what Options.Prune fails to remove.
func (p *Plan) Unresolved() int {
	n := len(p.Superseded)
	for _, k := range p.Kept {
		if k.unwanted && p.options.Prune {
			n++
		}
	}
	return n
}
