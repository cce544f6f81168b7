package share

import (
	"hash/fnv"
	"sort"
)

// KeyHash stands for the key of a record. Keys with the same hash are ordered as one.
type KeyHash uint64

// NoKey is the hash of a null key. Such records have no order.
const NoKey KeyHash = 0

// HashKey returns the hash of a key. An empty key is a key.
func HashKey(key []byte) KeyHash {
	if key == nil {
		return NoKey
	}
	h := fnv.New64a()
	h.Write(key)
	return max(KeyHash(h.Sum64()), NoKey+1)
}

// keyIndex links the unfinished records of each key in the order of their offsets.
type keyIndex struct {
	// records ascend by offset. Finished ones stay until compact removes them; all before front are finished.
	records []indexedRecord
	front   int
	chains  map[KeyHash]keyChain
	// unfinished counts the records that are not finished, and keyless those of them that have no key.
	unfinished, keyless int
	// maxChains is the largest size that chains has had. A map does not shrink.
	maxChains int
}

type indexedRecord struct {
	offset int64
	key    KeyHash
	// next is the position of the next record of the key, or 0 if there is none.
	next     int32
	finished bool
	// outOfTurn is set for a record that was found locked after an unfinished one of its key, until that lock ends. It was
	// delivered before a replay, or before the group was ordered.
	outOfTurn bool
}

// keyChain is the records of a key. first is the position of the first unfinished one, and last that of the one added last.
type keyChain struct{ first, last, unfinished, outOfTurn int32 }

// add appends an unfinished record, and returns its position.
func (x *keyIndex) add(offset int64, key KeyHash) int {
	at := int32(len(x.records))
	x.records = append(x.records, indexedRecord{offset: offset, key: key})
	x.unfinished++
	if key == NoKey {
		x.keyless++
		return int(at)
	}
	c, exists := x.chains[key]
	if exists {
		x.records[c.last].next = at
	} else {
		c.first = at
	}
	c.last = at
	c.unfinished++
	if x.chains == nil {
		x.chains = map[KeyHash]keyChain{}
	}
	x.chains[key] = c
	x.maxChains = max(x.maxChains, len(x.chains))
	return int(at)
}

// search returns the position of the first record from an offset on, leaving out those before front.
func (x *keyIndex) search(offset int64) int {
	rest := x.records[x.front:]
	return x.front + sort.Search(len(rest), func(i int) bool { return rest[i].offset >= offset })
}

// waits reports whether the unfinished record at a position must wait for another of its key.
func (x *keyIndex) waits(at int) bool {
	c, keyed := x.chains[x.records[at].key]
	return keyed && (int(c.first) != at || c.outOfTurn > 0)
}

// first returns the position of the first unfinished record of a key.
func (x *keyIndex) first(key KeyHash) (at int, ok bool) {
	c, ok := x.chains[key]
	return int(c.first), ok
}

// setOutOfTurn changes that mark of the unfinished record at a position.
func (x *keyIndex) setOutOfTurn(at int, on bool) {
	r := &x.records[at]
	if r.outOfTurn == on {
		return
	}
	r.outOfTurn = on
	c := x.chains[r.key]
	if on {
		c.outOfTurn++
	} else {
		c.outOfTurn--
	}
	x.chains[r.key] = c
}

// finish marks the unfinished record at a position as finished. Positions stay valid.
func (x *keyIndex) finish(at int) {
	x.setOutOfTurn(at, false)
	r := &x.records[at]
	r.finished = true
	x.unfinished--
	for x.front < len(x.records) && x.records[x.front].finished {
		x.front++
	}
	c, keyed := x.chains[r.key]
	switch {
	case !keyed:
		x.keyless--
	case c.unfinished == 1:
		delete(x.chains, r.key)
	default:
		c.unfinished--
		for x.records[c.first].finished {
			c.first = x.records[c.first].next
		}
		x.chains[r.key] = c
	}
}

// compact rebuilds the index once most of its records are finished, which also shrinks the map. It changes the positions.
func (x *keyIndex) compact() {
	if len(x.records) > 2*x.unfinished {
		x.rebuild(x.bytes())
	}
}

// rebuild removes the finished records, and stops once the index is larger than maxBytes. It returns the records that
// it has not reached, the first of which is unfinished.
func (x *keyIndex) rebuild(maxBytes int64) (dropped []indexedRecord) {
	old := *x
	*x = keyIndex{records: make([]indexedRecord, 0, min(int64(old.unfinished), maxBytes/bytesPerRecord+1))}
	if len(old.chains) > 0 && maxBytes >= old.bytes() {
		x.chains = make(map[KeyHash]keyChain, len(old.chains))
	}
	for at := old.front; at < len(old.records); at++ {
		switch r := old.records[at]; {
		case r.finished:
		case x.bytes() > maxBytes:
			return old.records[at:]
		default:
			x.setOutOfTurn(x.add(r.offset, r.key), r.outOfTurn)
		}
	}
	return nil
}
