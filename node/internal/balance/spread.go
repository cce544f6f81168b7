package balance

// spread is how one topic is distributed, including the moves that are under way or planned.
type spread struct {
	parts []part
	// tally is shared by all topics with fewer partitions than there are brokers, which are recounted when they need it.
	// A tally for each would take memory by topics times brokers.
	tally *tally
}

// tally counts the leaders and replicas of one topic, by broker.index.
type tally struct {
	fleet           *fleet
	topic           *spread
	leads, replicas []int
}

func (p *fleet) newTally() *tally {
	return &tally{fleet: p, leads: make([]int, len(p.brokers)), replicas: make([]int, len(p.brokers))}
}

// counts returns the topic's tally, which is valid until counts is called for another topic.
func (t *spread) counts() *tally {
	if t.tally.topic != t {
		t.recount()
	}
	return t.tally
}

func (t *spread) recount() {
	t.tally.topic = t
	clear(t.tally.leads)
	clear(t.tally.replicas)
	for i := range t.parts {
		t.tally.add(t.parts[i].replicas, 1)
	}
}

// add counts a partition, or takes it out, by the sign.
func (t *tally) add(replicas []int32, sign int) {
	for n, node := range replicas {
		if b := t.fleet.broker(node); b != nil {
			t.replicas[b.index] += sign
			if n == 0 {
				t.leads[b.index] += sign
			}
		}
	}
}
