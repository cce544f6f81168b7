package hosted

// A partition keeps its recent producers in decoded form, which is faster but takes several times the memory, and a
// leader has them twice. They are a cache: under a memory limit they are encoded early instead of being charged.
const (
	// decodedProducerBytes is the memory of a decoded producer with its entry in a map.
	decodedProducerBytes = 180
	// The cache may take 1/decodedDivisor of the partitions' share of memory.
	decodedDivisor = 8
	// minDecoded is how many a partition may always have, so that it does not encode after each batch.
	minDecoded = 64
)

// limitDecoded encodes a partition's producers if the broker has too many decoded ones.
func (b *StateBudget) limitDecoded(p *hostedPartition) {
	if b.memory == nil {
		return
	}
	b.countDecoded(p, p.decodedProducers())
	if p.decoded <= minDecoded || b.decoded.Peek()*decodedProducerBytes <= b.memory.Share()/decodedDivisor {
		return
	}
	if fork := p.admission.producers; fork != nil {
		fork.Shrink()
	}
	p.log.Producers().EncodeAll()
	b.countDecoded(p, p.decodedProducers())
}

// countDecoded replaces a partition's contribution to the number of decoded producers.
func (b *StateBudget) countDecoded(p *hostedPartition, n int) {
	if n != p.decoded {
		b.decoded.Add(int64(n - p.decoded))
		p.decoded = n
	}
}

func (p *hostedPartition) decodedProducers() int {
	if p.dropped {
		return 0
	}
	n := p.log.Producers().Decoded()
	if fork := p.admission.producers; fork != nil {
		n += fork.Decoded()
	}
	return n
}
