package apply

import (
	"context"
	"slices"
)

// SplitApplied divides files into those whose content was never applied completely, and the others.
func (c *Cluster) SplitApplied(ctx context.Context, spec *Spec) (fresh, applied *Spec, err error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return nil, nil, err
	}
	fresh, applied = &Spec{}, &Spec{}
	for _, f := range spec.files {
		if l.records[revisionKey(f)] == nil {
			fresh.files = append(fresh.files, f)
		} else {
			applied.files = append(applied.files, f)
		}
	}
	return fresh, applied, nil
}

// AppliedCompletely reports whether the content of all files has been applied, with its secrets.
func (c *Cluster) AppliedCompletely(ctx context.Context, spec *Spec) (bool, error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return false, err
	}
	return !slices.ContainsFunc(spec.files, func(f *file) bool {
		r := l.records[revisionKey(f)]
		return r == nil || r.Pending || l.hasPendingSet(f.owner)
	}), nil
}

// secretsOnly returns a file with just the items whose values brokers may refuse to return.
func (f *file) secretsOnly(l *ledger) *file {
	part := *f
	part.items = slices.DeleteFunc(slices.Clone(f.items), func(it *item) bool { return !it.opaque && l.secret(it.ID) == nil })
	return &part
}

// recordRevisions records that a plan has applied files.
func (c *Cluster) recordRevisions(ctx context.Context, p *Plan, files []*file) error {
	var revisions []entry
	current := map[string]recordKey{}
	for _, f := range files {
		key := revisionKey(f)
		current[f.owner] = key
		pending := p.options.DeferSecrets && len(f.secretsOnly(p.ledger).items) > 0
		if r := p.ledger.records[key]; r == nil || !r.HasSet || (r.Pending && !pending) {
			revisions = append(revisions, entry{key, &record{Pending: pending, HasSet: true}})
		}
	}
	for key, r := range p.ledger.records { // a start with an earlier file must not bring back its passwords
		if now, applied := current[key.Owner]; applied && key.Type == recordRevision && r.Pending && key != now {
			revisions = append(revisions, entry{key, &record{HasSet: r.HasSet, Since: &r.offset}})
		}
	}
	return c.writeLedger(ctx, p.Cluster, revisions)
}

// ApplySecrets sets the secrets of the sets that Cluster.AdmitSecrets has admitted, and completes the files that were
// applied with Options.DeferSecrets, in this process or an earlier one. It only updates secrets, so it brings back no
// user or ACL that was deleted in the meantime. It returns Plan.LeftAlone.
func (c *Cluster) ApplySecrets(ctx context.Context, spec *Spec) (leftAlone []string, _ error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return nil, err
	}
	var pending []*file
	var admitted []recordKey
	secrets := &Spec{}
	for _, f := range spec.files {
		part, due := f.secretsOnly(l), false
		if f.setHash != "" && l.records[f.setKey()].isPending() {
			admitted, due = append(admitted, f.setKey()), true
		} else {
			part.items = slices.DeleteFunc(part.items, (*item).inSet)
		}
		if l.records[revisionKey(f)].isPending() {
			pending, due = append(pending, f), true
		}
		if due {
			secrets.files = append(secrets.files, part)
		}
	}
	if len(secrets.files) == 0 {
		return nil, nil
	}
	p, err := c.Plan(ctx, secrets, Options{AtStart: true})
	if err != nil {
		return nil, err
	}
	p.entries = nil // they would record the files' other items as dropped
	p.Changes = slices.DeleteFunc(p.Changes, func(ch *Change) bool { return ch.found == nil || !ch.found.hidden })
	if err := c.sendChanges(ctx, p); err != nil {
		return nil, err
	}
	var completed []entry
	for _, key := range admitted {
		completed = append(completed, entry{key, &record{Since: &l.records[key].offset}})
	}
	if err := c.writeLedger(ctx, p.Cluster, completed); err != nil {
		return nil, err
	}
	return p.LeftAlone, c.recordRevisions(ctx, p, pending)
}
