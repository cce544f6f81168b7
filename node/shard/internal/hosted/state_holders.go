package hosted

import "millrace/node/internal/statememory"

// refuses reports whether a partition's state of one kind must stop growing. That needs both a large partition and a
// large holder, so a flood stops neither another namespace or topic, nor the small partitions of its own.
func (b *StateBudget) refuses(p *hostedPartition, k StateKind) bool {
	if !b.exceededBy(p, k) {
		return false
	}
	for r := range b.resources() {
		limit := b.limit(r)
		band := statememory.Band{From: limit / 8 * stateKinds[k].eighths, To: limit, Limit: limit}
		if b.exceeds(p, k, r) && b.holders[r].Stops(p.charged.holder, band) {
			return true
		}
	}
	return false
}

// chargeHolder replaces one charge of a partition by the next in the ledgers and in the account of memory.
func (b *StateBudget) chargeHolder(was, next *stateCharge) {
	for r := range b.resources() {
		before, after := was.bytes[r].total(), next.bytes[r].total()
		if was.holder != next.holder {
			b.addToHolder(r, was.holder, -before)
			before = 0
		}
		b.addToHolder(r, next.holder, after-before)
	}
}

func (b *StateBudget) addToHolder(r stateResource, holder string, bytes int64) {
	switch {
	case bytes == 0:
	case r == inMemory:
		b.memory.Add(holder, bytes)
	default:
		b.holders[r].Add(holder, bytes)
	}
}

// changeHolder charges the state of a partition to the holder in its settings.
func (b *StateBudget) changeHolder(p *hostedPartition) {
	if b == nil {
		return
	}
	next := p.charged
	next.holder = p.settings.Holder
	b.charge(p, next)
}

// scarcest returns the resource of which the state takes the largest fraction.
func (b *StateBudget) scarcest() stateResource {
	if b.LimitedByMemory() {
		return inMemory
	}
	return inWAL
}

// describeHolder returns a clause with the part of the budget that a partition's holder takes.
func (b *StateBudget) describeHolder(p *hostedPartition) string {
	r := b.scarcest()
	return b.holders[r].Describe(p.charged.holder, b.limit(r))
}

// DescribeLargest returns a clause with the namespaces and topics that hold the most state.
func (b *StateBudget) DescribeLargest() string {
	r := b.scarcest()
	return b.holders[r].DescribeLargest(b.limit(r))
}
