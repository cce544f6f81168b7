package partition

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// The format versions of an encoded producer table. The package comment describes them.
const (
	producersVersion = 0
	// producersVersionExpired is used only for a table with expired producers.
	producersVersionExpired = 1
)

// Encode appends the table to b. It panics on a fork, which holds only the differences from its parent.
func (p *Producers) Encode(b []byte) []byte { return p.Image().Encode(b) }

// Size returns a tight upper limit on the number of bytes that Encode appends.
func (m ProducersImage) Size() int {
	return 1 + 2*binary.MaxVarintLen64 + dataBytes(m.pages) + maxExpiredEncoding*len(m.expired)
}

// Encode appends the table with its format version to b.
func (m ProducersImage) Encode(b []byte) []byte {
	b = m.appendHead(slices.Grow(b, m.Size()))
	b = binary.AppendUvarint(b, uint64(m.count))
	for i := range m.pages {
		b = append(b, m.pages[i].data...)
	}
	return b
}

// appendHead appends the fields of an encoded table that precede its producers.
func (m ProducersImage) appendHead(b []byte) []byte {
	if len(m.expired) == 0 {
		return binary.AppendVarint(append(b, producersVersion), m.lastExpiry)
	}
	return appendExpired(binary.AppendVarint(append(b, producersVersionExpired), m.lastExpiry), m.expired)
}

func appendProducer(b []byte, id int64, e *producer) []byte {
	b = appendSigned(b, id, int64(e.epoch), int64(e.coordinatorEpoch), e.transactionStart, e.wall)
	b = binary.AppendUvarint(b, uint64(e.batchCount))
	for _, a := range e.batches() {
		b = appendSigned(b, int64(a.first), int64(a.last), a.base, a.timestamp)
	}
	return b
}

// producer reads what appendProducer wrote into e, and returns the id.
func (f *fields) producer(e *producer) int64 {
	id := f.Signed()
	*e = producer{epoch: int16(f.Signed()), coordinatorEpoch: int32(f.Signed()), transactionStart: f.Signed(),
		wall: f.Signed()}
	n := f.Count(4)
	if n > rememberedBatches {
		f.Fail()
		return id
	}
	for range n {
		e.remember(producerBatch{int32(f.Signed()), int32(f.Signed()), f.Signed(), f.Signed()})
	}
	return id
}

// DecodeProducers reads what Encode wrote. The result does not refer to b.
func DecodeProducers(b []byte) (*Producers, error) {
	f := fieldsOf(b)
	version := f.Byte()
	if version > producersVersionExpired || f.Bad {
		return nil, fmt.Errorf("decode producers: unknown format version %d", version)
	}
	p := NewProducers()
	p.lastExpiry = f.Signed()
	if version == producersVersionExpired {
		p.expired = f.expired()
	}
	p.count = f.Count(6)
	var w pageWriter
	var e producer
	var last int64
	for i := range p.count {
		id := f.producer(&e)
		// Ids ascend. They can be negative: a marker from release 0.1.0 or from a mirror's source may have any id.
		f.Bad = f.Bad || (i > 0 && id <= last)
		if f.Bad {
			break
		}
		w.add(id, &e)
		last = id
	}
	if f.Bad || len(f.Left) != 0 {
		return nil, fmt.Errorf("decode producers: %w", ErrCorrupt)
	}
	w.flush()
	p.setPages(w.pages)
	return p, nil
}
