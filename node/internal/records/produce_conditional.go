package records

import "millrace/net/wire"

// expect makes the append of a partition conditional, or rejects it. tag is the expected offset plus one.
func (p *produceRun) expect(part *producedPartition, tag int64) {
	switch {
	case tag < 0:
		part.code, part.message = wire.ErrInvalidRequest, "the expected offset of a conditional produce is negative"
	case p.acks == 0:
		part.code, part.message = wire.ErrInvalidRequiredAcks, "a conditional produce needs a response: acks must be 1 or all"
	default:
		part.conditional, part.expected = true, tag-1
	}
}
