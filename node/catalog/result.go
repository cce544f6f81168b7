package catalog

import (
	"fmt"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// resultVersion is that of a result as a cluster of some level has it: the version of the topic's record in it.
func resultVersion(at level.Level) byte { return recordVersion("topic", at) }

// EncodeResult encodes the result of a forwarded command for the node that forwarded it. DecodeResult is its inverse.
//
//	version byte (0; 1 since level 4; 2 since level 5) | error z | message | index u | producer id z | broker epoch z | topic byte: 1 a topic's record of that version follows
func EncodeResult(r Result, at level.Level) []byte {
	w := &writer{at: at}
	w.byte(resultVersion(at))
	w.int(int64(r.Error))
	w.string(r.Message)
	w.uint(r.Index)
	w.int(r.ProducerID)
	w.int(r.BrokerEpoch)
	w.bool(r.Topic != nil)
	if r.Topic != nil {
		r.Topic.put(w)
	}
	return w.b
}

// DecodeResult is the inverse of EncodeResult.
func DecodeResult(b []byte) (Result, error) {
	r := readerOf(b)
	version := r.Byte()
	if newest := resultVersion(level.Newest); version > newest && !r.Bad {
		return Result{}, fmt.Errorf("catalog: result has version %d, but this release supports up to %d", version, newest)
	}
	out := Result{
		Error: wire.ErrorCode(r.int16()), Message: r.string(), Index: r.Unsigned(), ProducerID: r.Signed(), BrokerEpoch: r.Signed(),
	}
	if r.bool() {
		out.Topic = getTopic(r, version)
	}
	return out, r.done("result")
}
