package records

import (
	"cmp"
	"errors"
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition/batch"
)

// validators check produced batches in bounded memory. A batch of some KB may say that it holds 128 MiB when it is
// decompressed.
//
// Each batch begins with the first validator, which takes small ones and works on each core. A batch that does not fit goes on to
// the next validator, which takes larger ones, fewer at a time. So memory does not depend on how many clients send such
// batches: the last takes about 130 MiB, the second 80, and the first 5 for each core. It is twice or three times the first
// figure where a topic's batches are written anew.
//
// While somebody uses the two large ones, their memory is used again and again: there is no garbage that a collector would let
// grow beside it. Then it is given back. Under a memory limit all three take fewer batches at a time, and the last smaller ones.
type validators struct {
	host  host.Host
	list  [3]validator
	large *host.Counter // how many batches are with the large ones, or wait for them
}

// validator takes batches up to a size.
type validator struct {
	bytes  int   // that a batch may have
	most   int64 // batches at a time; 0: as many as there are cores, or no bound
	taken  *host.Counter
	coders *host.Spares[*batch.Coders]
}

const (
	smallBatch  = 4 << 20 // more than usual clients send
	middleBatch = 16 << 20
	// turnPatience is how long a batch that waits for its turn sleeps before it looks again.
	turnPatience = 2 * time.Millisecond
)

func newValidators(h host.Host, b core.MemoryBudgets) *validators {
	largest := int(cmp.Or(b.Decompressed, batch.DefaultMaxDecompressed))
	large := func(bytes int, most int64) validator {
		fresh := func() *batch.Coders { return batch.NewLargeCoders(bytes) }
		return validator{bytes: bytes, most: most, taken: host.NewCounter(h.Tasks), coders: host.NewSpares(h.Tasks, int(most), fresh)}
	}
	first := validator{bytes: smallBatch, most: b.Validations, coders: batch.NewSpareCoders(h.Tasks, int(min(cmp.Or(b.Validations, 8), 8)))}
	if first.most > 0 {
		first.taken = host.NewCounter(h.Tasks)
	}
	return &validators{host: h, large: host.NewCounter(h.Tasks), list: [...]validator{
		first,
		large(middleBatch, max(int64(largest/middleBatch/2), 1)),
		large(largest, 1),
	}}
}

// errConnectionClosing is what a batch gets whose connection ends while it waits for its turn: it may come again elsewhere.
var errConnectionClosing = &batch.Error{Code: batch.NotLeaderOrFollower, Message: "the connection ends"}

// validate runs batch.Validate, off the connection's own task when it is much work. It waits for its turn until declareLost says so,
// and adds the time that it waited, for its turn or for a core, to waited.
func (v *validators) validate(giveUp func() bool, waited *time.Duration, records []byte, o batch.Options) (info batch.Info, err error) {
	if !batch.NeedsCompute(records, o) {
		return batch.Validate(records, o)
	}
	o.MaxDecompressed = cmp.Or(o.MaxDecompressed, v.list[len(v.list)-1].bytes)
	if info, err = v.list[0].inTurn(v.host, giveUp, waited, records, o); !errors.Is(err, batch.ErrRoom) {
		return info, err
	}
	v.large.Add(1)
	for i := 1; i < len(v.list) && errors.Is(err, batch.ErrRoom); i++ {
		info, err = v.list[i].inTurn(v.host, giveUp, waited, records, o)
	}
	if v.large.Add(-1) == 0 {
		for i := 1; i < len(v.list); i++ {
			v.list[i].coders.Trim()
		}
	}
	return info, err
}

// inTurn is try, after waiting for the batch's turn if this validator takes only so many at a time.
func (r *validator) inTurn(h host.Host, giveUp func() bool, waited *time.Duration, records []byte, o batch.Options) (batch.Info, error) {
	if r.most > 0 {
		began := h.Clock.Now()
		entered := r.enter(h.Clock, giveUp)
		if *waited += h.Clock.Now().Sub(began); !entered {
			return batch.Info{}, errConnectionClosing
		}
		defer r.taken.Add(-1)
	}
	return r.try(h, waited, records, o)
}

// enter waits for the turn of a batch.
func (r *validator) enter(clock host.Clock, giveUp func() bool) bool {
	for r.taken.Add(1) > r.most {
		r.taken.Add(-1)
		if giveUp() {
			return false
		}
		clock.Sleep(turnPatience)
	}
	return true
}

// try validates a batch if it is small enough. The coders are taken when a core is there, so that there are no more of them than cores.
func (r *validator) try(h host.Host, waited *time.Duration, records []byte, o batch.Options) (info batch.Info, err error) {
	o.Room = r.bytes
	began := h.Clock.Now()
	h.Tasks.Compute("node.validate", len(records), func() {
		*waited += h.Clock.Now().Sub(began)
		o.Coders = r.coders.Get()
		info, err = batch.Validate(records, o)
		r.coders.Put(o.Coders)
	})
	return info, err
}
