package recopy

import (
	"context"
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kgo"
)

// These bound the memory of a comparison, and of the keys that one report lists.
const (
	maxComparedKeys = 2_000_000
	maxListedKeys   = 1_000_000
	maxListedBytes  = 64 << 20
)

// committedRecords visits the committed records of a log in their order, as logRange.eachCommitted does.
type committedRecords func(ctx context.Context, visit func(*kgo.Record)) (undecided int64, _ error)

// keyBudget is how many more keys may be listed, and their size. The last key may exceed that.
type keyBudget struct{ keys, bytes int }

func (b *keyBudget) take(key []byte) bool {
	if b.keys <= 0 || b.bytes <= 0 {
		return false
	}
	b.keys--
	b.bytes -= len(key)
	return true
}

// keyClass is the keys whose digests leave a remainder. They divide a comparison that exceeds its limit.
type keyClass struct{ modulus, remainder uint64 }

func (c keyClass) has(key digest) bool {
	return binary.BigEndian.Uint64(key[:])%c.modulus == c.remainder
}

func (c keyClass) halves() []keyClass {
	return []keyClass{{2 * c.modulus, c.remainder}, {2 * c.modulus, c.remainder + c.modulus}}
}

// keyComparison finds the keys whose latest record there is a value, and of which no record is here.
type keyComparison struct {
	there, here committedRecords
	// wasNeverHere recognizes a record there that is too new for its key to have been deleted here since.
	wasNeverHere func(*kgo.Record) bool
	// limit is how many keys it holds at a time.
	limit int
}

// run passes the latest record of each missing key to found.
func (c *keyComparison) run(ctx context.Context, found func(*kgo.Record)) error {
	for classes := []keyClass{{modulus: 1}}; len(classes) > 0; classes = classes[1:] {
		class := classes[0]
		values, fits, err := c.readValues(ctx, class)
		if err != nil {
			return err
		}
		if !fits {
			classes = append(classes, class.halves()...)
			continue
		}
		if err := c.findMissing(ctx, values, found); err != nil {
			return err
		}
	}
	return nil
}

// readValues returns the offsets of the latest values there, unless they exceed the limit.
func (c *keyComparison) readValues(ctx context.Context, class keyClass) (_ map[digest]int64, fits bool, _ error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	values := map[digest]int64{}
	exceeded := false
	_, err := c.there(ctx, func(r *kgo.Record) {
		switch key := digestOf(r.Key); {
		case exceeded, r.Key == nil, !class.has(key):
		case r.Value == nil, c.wasNeverHere(r):
			delete(values, key)
		default:
			values[key] = r.Offset
		}
		if len(values) > c.limit {
			exceeded = true
			stop()
		}
	})
	if exceeded {
		return nil, false, nil
	}
	return values, true, err
}

// findMissing reads the log there a second time for the keys themselves, since values has only their digests.
func (c *keyComparison) findMissing(ctx context.Context, values map[digest]int64, found func(*kgo.Record)) error {
	if len(values) == 0 {
		return nil
	}
	_, err := c.here(ctx, func(r *kgo.Record) {
		if r.Key != nil {
			delete(values, digestOf(r.Key))
		}
	})
	if err != nil || len(values) == 0 {
		return err
	}
	_, err = c.there(ctx, func(r *kgo.Record) {
		if offset, missing := values[digestOf(r.Key)]; missing && offset == r.Offset {
			found(r)
		}
	})
	return err
}
