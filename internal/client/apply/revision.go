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
		return r == nil || r.Pending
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
		if r := p.ledger.records[key]; r == nil || (r.Pending && !pending) {
			revisions = append(revisions, entry{key, &record{Pending: pending}})
		}
	}
	for key, r := range p.ledger.records { // a start with an earlier file must not bring back its passwords
		if now, applied := current[key.Owner]; applied && r.Pending && key != now {
			revisions = append(revisions, entry{key, &record{}})
		}
	}
	return c.writeLedger(ctx, p.Cluster, revisions)
}

// ApplySecrets completes the files that were applied with Options.DeferSecrets, in this process or an earlier one. It only updates
// secrets, so it brings back no user or ACL that was deleted in the meantime.
func (c *Cluster) ApplySecrets(ctx context.Context, spec *Spec) error {
	l, err := c.readLedger(ctx)
	if err != nil {
		return err
	}
	var pending []*file
	secrets := &Spec{}
	for _, f := range spec.files {
		if r := l.records[revisionKey(f)]; r != nil && r.Pending {
			pending = append(pending, f)
			secrets.files = append(secrets.files, f.secretsOnly(l))
		}
	}
	if len(pending) == 0 {
		return nil
	}
	p, err := c.Plan(ctx, secrets, Options{})
	if err != nil {
		return err
	}
	p.entries = nil // they would record the files' other items as dropped
	p.Changes = slices.DeleteFunc(p.Changes, func(ch *Change) bool { return ch.found == nil || !ch.found.hidden })
	if err := c.sendChanges(ctx, p); err != nil {
		return err
	}
	return c.recordRevisions(ctx, p, pending)
}
