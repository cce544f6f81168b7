package apply

import (
	"context"
	"slices"
)

// secretsOnly returns a file with just the items whose values brokers may refuse to return.
func (f *file) secretsOnly(l *ledger) *file {
	part := *f
	part.items = slices.DeleteFunc(slices.Clone(f.items), func(it *item) bool { return !it.opaque && l.secret(it.ID) == nil })
	return &part
}

// recordRevisions records that a plan has applied its files, which are then in force.
func (c *Cluster) recordRevisions(ctx context.Context, p *Plan) error {
	var revisions []entry
	current := map[string]recordKey{}
	for _, f := range p.spec.files {
		key := revisionKey(f)
		current[f.owner] = key
		pending := p.options.DeferSecrets && len(f.secretsOnly(p.ledger).items) > 0
		r := p.ledger.records[key]
		// A start always writes the record, whose new offset ends the broker's attempt (nodeRecord.Replaces).
		recorded := p.ledger.inForce(f.owner).Revision == key.Name && !p.options.AtStart
		if !recorded || !r.HasSet || (r.Pending && !pending) {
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

// ApplySecrets sets the secrets of the sets that Cluster.Admit has admitted, and completes the files that were
// applied with Options.DeferSecrets, in this process or an earlier one. It only updates secrets, so it brings back no
// user or ACL that was deleted in the meantime. It returns Plan.LeftAlone.
func (c *Cluster) ApplySecrets(ctx context.Context, spec *Spec) (leftAlone []string, _ error) {
	l, err := c.readLedger(ctx)
	if err != nil {
		return nil, err
	}
	// The records keep their offsets, since another broker may have superseded them by the time that they are written.
	var completed []entry
	secrets := &Spec{}
	for _, f := range spec.files {
		part, due := f.secretsOnly(l), false
		if r := l.records[f.setKey()]; f.setHash != "" && r.isPending() {
			completed, due = append(completed, entry{f.setKey(), &record{Since: &r.offset}}), true
		} else {
			part.items = slices.DeleteFunc(part.items, (*item).inSet)
		}
		if key := revisionKey(f); l.records[key].isPending() {
			completed, due = append(completed, entry{key, &record{HasSet: true, Since: &l.records[key].offset}}), true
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
	return p.LeftAlone, c.writeLedger(ctx, p.Cluster, completed)
}
