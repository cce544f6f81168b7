package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A file's set is all its passwords and secret broker configs. Cluster.Admit decides on it apart from the file's
// content, because a secret can change while the file does not.

// inSet reports whether an item is part of its file's set.
func (it *item) inSet() bool { return it.secret && (it.Kind == kindUser || it.Kind == kindBroker) }

func (r *record) isPending() bool { return r != nil && r.Pending }

func (f *file) setKey() recordKey {
	return recordKey{recordSet, f.owner, ID{Kind: "file", Name: f.setHash}}
}

// hashSets returns the files that have a set, and computes its hash. The salt is not random, so that brokers which
// start at the same time agree on it.
func (c *Cluster) hashSets(ctx context.Context, cluster string, spec *Spec) ([]*file, error) {
	files := slices.DeleteFunc(slices.Clone(spec.files), func(f *file) bool { return !slices.ContainsFunc(f.items, (*item).inSet) })
	return files, c.inParallel(ctx, len(files), func(i int) {
		f := files[i]
		if f.setHash != "" {
			return
		}
		var lines []string
		for _, it := range f.items {
			if it.inSet() {
				lines = append(lines, fmt.Sprintf("%q %q %q %q", it.Kind, it.Name, it.Key, it.value))
			}
		}
		slices.Sort(lines)
		f.setHash = hashOf(strings.Join(lines, "\n"), cluster+"/"+f.owner)
	})
}

// newest returns an owner's last record of a type with its key, or zero values.
func (l *ledger) newest(recordType, owner string) (newestKey recordKey, newest *record) {
	for key, r := range l.records {
		if key.Type == recordType && key.Owner == owner && (newest == nil || r.offset > newest.offset) {
			newestKey, newest = key, r
		}
	}
	return newestKey, newest
}

// predatesSets reports whether none of an owner's sets is recorded as applied.
func (l *ledger) predatesSets(owner string) bool {
	return !slices.ContainsFunc(l.sets[owner], func(key recordKey) bool { return !l.records[key].Pending })
}

func (l *ledger) hasPendingSet(owner string) bool {
	return slices.ContainsFunc(l.sets[owner], func(key recordKey) bool { return l.records[key].Pending })
}

// setEntries makes a file's set the owner's newest. It ends the pending ones, whose starts were interrupted.
func (l *ledger) setEntries(f *file, pending bool) (entries []entry) {
	for _, key := range l.sets[f.owner] {
		if r := l.records[key]; r.Pending && key != f.setKey() {
			entries = append(entries, entry{key, &record{Since: &r.offset}})
		}
	}
	return append(entries, entry{f.setKey(), &record{Pending: pending}})
}

// recordSets records that a plan has applied the sets of its files.
func (c *Cluster) recordSets(ctx context.Context, p *Plan) error {
	files, err := c.hashSets(ctx, p.Cluster, p.spec)
	if err != nil {
		return err
	}
	var entries []entry
	for _, f := range files {
		if r := p.ledger.records[f.setKey()]; r == nil || r.Pending || p.ledger.inForce(f.owner).Set != f.setHash {
			entries = append(entries, p.ledger.setEntries(f, false)...)
		}
	}
	return c.writeLedger(ctx, p.Cluster, entries)
}

// isFormerSet reports whether a file's set was applied by release 0.7.0, which recorded no sets, and has been superseded:
// the file is an earlier revision of that time, or has a secret of that time which has been replaced.
func (l *ledger) isFormerSet(f *file) bool {
	key := revisionKey(f)
	if r := l.records[key]; r != nil && !r.HasSet && l.inForce(f.owner).Revision != key.Name {
		return true
	}
	return slices.ContainsFunc(f.items, func(it *item) bool {
		replaced, current := l.records[recordKey{Type: recordReplaced, ID: it.ID}], l.secret(it.ID)
		probe := item{value: it.value} // matches remembers the hash, which must not become the item's
		return replaced != nil && probe.matches(replaced.Hash) && (current == nil || !probe.matches(current.Hash))
	})
}
