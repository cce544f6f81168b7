package apply

import (
	"context"
	"slices"
	"strconv"

	"millrace/internal/base/rollout"
)

// Node is the broker that starts with files.
type Node struct {
	ID int32
	// Directory is the ID of its data directory. A replacement under the same ID has no previous files.
	Directory string
}

// nodeRecord describes the file of an owner that a broker has last started with.
type nodeRecord struct {
	Directory string `json:"directory"`
	versions
	// Replaces is the offset of the revision that was in force when the broker was due to replace it. While that stays in
	// force, the broker's attempt has failed or was interrupted.
	Replaces *int64 `json:"replaces,omitempty"`
	// SkippedFor has what stayed in force when the broker changed to this file, if that was not applied.
	SkippedFor *versions `json:"skippedFor,omitempty"`
}

// versions identifies a file's content and its set of secrets.
type versions struct {
	Revision string `json:"revision"`
	Set      string `json:"set,omitempty"`
}

func nodeKey(owner, node string) recordKey {
	return recordKey{recordNode, owner, ID{Kind: "node", Name: node}}
}

func (n Node) key(owner string) recordKey { return nodeKey(owner, strconv.Itoa(int(n.ID))) }

// previous returns the record of a broker's last start with an owner's file, or the zero value.
func (l *ledger) previous(n Node, owner string) nodeRecord {
	if r := l.records[n.key(owner)]; r != nil && r.Node != nil && r.Node.Directory == n.Directory {
		return *r.Node
	}
	return nodeRecord{}
}

// inForce returns the versions that an owner has applied last.
func (l *ledger) inForce(owner string) versions {
	revision, _ := l.newest(recordRevision, owner)
	set, _ := l.newest(recordSet, owner)
	return versions{revision.Name, set.Name}
}

// unfinished reports whether a broker's last attempt to replace the revision in force has not succeeded.
func (l *ledger) unfinished(n Node, owner string) bool {
	_, inForce := l.newest(recordRevision, owner)
	replaces := l.previous(n, owner).Replaces
	return inForce != nil && replaces != nil && *replaces == inForce.offset
}

// Admission says what a start does with each of its files.
type Admission struct {
	// Due has the files to apply, and Applied the others.
	Due, Applied *Spec
	// OutdatedSecrets has the paths of the files whose sets of secrets have been superseded.
	OutdatedSecrets []string
}

// Admit decides which files and sets of secrets a broker's start applies: those that the cluster has never seen, and
// those to which the broker returns from the ones in force. It records the broker's files, and the sets that are due for
// Cluster.ApplySecrets.
func (c *Cluster) Admit(ctx context.Context, spec *Spec, n Node) (*Admission, error) {
	s := newState()
	if err := c.readTopics(ctx, s, []string{}); err != nil {
		return nil, err
	}
	if _, err := c.hashSets(ctx, s.cluster, spec); err != nil {
		return nil, err
	}
	l, err := c.readLedger(ctx)
	if err != nil {
		return nil, err
	}
	a := &Admission{Due: &Spec{}, Applied: &Spec{}}
	var entries []entry
	for _, f := range spec.files {
		entries = append(entries, a.admit(l, f, n)...)
	}
	if !l.exists {
		if err := c.createLedger(ctx, len(s.brokers)); err != nil {
			return nil, err
		}
	}
	return a, c.writeLedger(ctx, s.cluster, entries)
}

// admit adds a file to the admission, and returns its entries. The broker's record is the last, so that an interruption
// does not lose the evidence for a return.
func (a *Admission) admit(l *ledger, f *file, n Node) (entries []entry) {
	previous, inForce := l.previous(n, f.owner), l.inForce(f.owner)
	parts := l.partsOf(f, n)
	verdicts := rollout.Decide(parts...)
	now := nodeRecord{Directory: n.Directory, versions: versions{parts[0].Declared, previous.Set}}
	if verdicts[0] == rollout.Apply {
		a.Due.files = append(a.Due.files, f)
		if _, r := l.newest(recordRevision, f.owner); r != nil && parts[0].Previous == parts[0].InForce {
			now.Replaces = &r.offset
		}
	} else {
		a.Applied.files = append(a.Applied.files, f)
	}
	if f.setHash != "" {
		now.Set = f.setHash
		switch verdicts[1] {
		case rollout.Apply:
			entries, inForce.Set = l.setEntries(f, true), f.setHash
		case rollout.Outdated:
			a.OutdatedSecrets = append(a.OutdatedSecrets, f.path)
		}
	}
	switch {
	case now.versions == previous.versions && !slices.Contains(verdicts, rollout.Apply):
		return nil // an ordinary restart writes nothing
	case !slices.Contains(verdicts, rollout.Outdated):
	case now.versions == previous.versions:
		now.SkippedFor = previous.SkippedFor
	case verdicts[0] == rollout.Apply:
		now.SkippedFor = &versions{now.Revision, inForce.Set}
	default:
		now.SkippedFor = &inForce
	}
	return append(entries, entry{n.key(f.owner), &record{Node: &now}})
}

// partsOf returns a file's content, and its set of secrets if it has one.
func (l *ledger) partsOf(f *file, n Node) []rollout.Part {
	previous, inForce, key := l.previous(n, f.owner), l.inForce(f.owner), revisionKey(f)
	content := rollout.Part{Declared: key.Name, Previous: previous.Revision, InForce: inForce.Revision, Seen: l.records[key] != nil}
	if l.unfinished(n, f.owner) { // the attempt may have made some changes, so any content is applied after it
		const mixed = "unfinished"
		content.Previous, content.InForce = mixed, mixed
	}
	if f.setHash == "" {
		return []rollout.Part{content}
	}
	seen := l.records[f.setKey()] != nil || l.isFormerSet(f)
	return []rollout.Part{content, {Declared: f.setHash, Previous: previous.Set, InForce: inForce.Set, Seen: seen}}
}

// AppliedCompletely reports whether all that a broker's start had to apply of the files has been applied, with its secrets.
func (c *Cluster) AppliedCompletely(ctx context.Context, spec *Spec, n Node) (bool, error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(spec.files, func(f *file) bool {
		key := revisionKey(f)
		due := l.unfinished(n, f.owner) && l.inForce(f.owner).Revision != key.Name
		return due || l.records[key] == nil || l.records[key].Pending || l.hasPendingSet(f.owner)
	}), nil
}
