package records

import (
	"millrace/internal/base/level"
	"millrace/net/wire"
)

// expect makes the append of a partition conditional, or rejects it. tag is the expected offset plus one.
func (p *produceRun) expect(part *producedPartition, tag int64) {
	switch at := p.req.Broker.Store.Level(); {
	case at < level.Six: // the next leader might run a release that ignores the tag
		part.code, part.message = wire.ErrUnsupportedVersion, "conditional produce: "+level.Refusal(level.Six, at)
	case tag < 0:
		part.code, part.message = wire.ErrInvalidRequest, "the expected offset of a conditional produce is negative"
	case p.acks == 0:
		part.code, part.message = wire.ErrInvalidRequiredAcks, "a conditional produce needs a response: acks must be 1 or all"
	default:
		part.conditional, part.expected = true, tag-1
	}
}
