package partition

import (
	"encoding/binary"
	"slices"

	"millrace/partition/batch"
)

// This file keeps the next sequences of the producers that a table has discarded last. They
// show that a returning producer's batch overtakes no other (decision 93).

const (
	// ExpiredProducerBytes is the size of an expiredProducer in memory, which exceeds that of its usual encoding.
	ExpiredProducerBytes = 16
	// maxExpiredEncoding is the longest encoding of an expiredProducer.
	maxExpiredEncoding = binary.MaxVarintLen64 + binary.MaxVarintLen32 + binary.MaxVarintLen16
)

// expiredProducer is the sequence at which a discarded producer continues.
type expiredProducer struct {
	id    int64
	next  int32
	epoch int16
}

// expiredList needs no key, because its elements keep their order and new ones are appended.
var expiredList = listCodec[expiredProducer]{
	key: func(*expiredProducer) int64 { return 0 }, encode: appendExpired, decode: (*fields).expired,
}

// ExpiredAt reports whether a producer was discarded just before the given sequence. It scans a list, so it is only for
// the batches of unknown producers. A fork does not have that list.
func (p *Producers) ExpiredAt(id int64, epoch int16, sequence int32) bool {
	return slices.Contains(p.expired, expiredProducer{id, sequence, epoch})
}

// RememberDiscarded notes the next sequences of the producers that the table has lost since an image, and keeps at most
// limit producers in that list, the latest ones. It reports whether the list has changed.
func (p *Producers) RememberDiscarded(since ProducersImage, limit int) bool {
	added := discarded(since, p.Image(), limit)
	if len(added) == 0 && len(p.expired) <= limit {
		return false
	}
	// Images share the list, so it is copied. A producer that has returned and expired again keeps only its new entry.
	kept := slices.DeleteFunc(slices.Clone(p.expired), func(e expiredProducer) bool {
		_, replaced := slices.BinarySearchFunc(added, e.id, func(a expiredProducer, id int64) int {
			return compare(a.id, id)
		})
		return replaced
	})
	p.expired = slices.Concat(kept[max(len(kept)+len(added)-limit, 0):], added)
	return true
}

// discarded returns up to limit producers with a batch that are in before but not in after, ascending by id. The lowest
// ids are the oldest producers, which are more likely to return than a flood of new ones.
func discarded(before, after ProducersImage, limit int) (list []expiredProducer) {
	a, b := producerCursor{pages: before.pages}, producerCursor{pages: after.pages}
	var e producer
	for len(list) < limit && a.more() {
		switch remains := b.more(); {
		case remains && &a.rest[0] == &b.rest[0]: // the images share this page
			a.rest, b.rest = nil, nil
		case remains && a.id() == b.id():
			a.take()
			b.take()
		case remains && a.id() > b.id():
			b.take()
		default:
			f := fieldsOf(a.take())
			s := stateOf(f.producer(&e), &e)
			if s.LastSequence != batch.NoSequence {
				list = append(list, expiredProducer{s.ID, batch.AddSequence(s.LastSequence, 1), s.Epoch})
			}
		}
	}
	return list
}

func appendExpired(b []byte, list []expiredProducer) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, e := range list {
		b = appendSigned(b, e.id, int64(e.epoch), int64(e.next))
	}
	return b
}

// expired reads what appendExpired wrote.
func (f *fields) expired() (list []expiredProducer) {
	n := f.Count(3)
	list = slices.Grow(list, n)
	for range n {
		list = append(list, expiredProducer{id: f.Signed(), epoch: int16(f.Signed()), next: f.Int32()})
	}
	return list
}
