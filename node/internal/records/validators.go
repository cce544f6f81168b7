package records

import (
	"cmp"
	"errors"
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition/batch"
)

// validators validate produced batches in limited memory. A batch of a few KB can decompress to 128 MiB.
//
// Every batch starts at the first validator, which takes small batches on all cores. One that does not fit moves to the next,
// which takes larger batches, fewer at a time. Memory therefore does not depend on the number of clients: about 5 MiB per core
// for the first, 80 MiB for the second and 130 MiB for the last, and two or three times that if a topic's batches are rewritten.
//
// The two large validators reuse their buffers while they are busy, which avoids garbage, and free them when idle. Under a memory
// limit all three take fewer batches at a time, and the last takes smaller ones.
type validators struct {
	host host.Host
	// direct is host, but its Compute runs the work at once.
	direct host.Host
	list   [3]validator
	large  *host.Counter // batches in or waiting for the large validators
}

// validator takes batches up to a size.
type validator struct {
	bytes  int   // maximum decompressed size
	most   int64 // concurrent batches; 0: limited by the cores only
	taken  *host.Counter
	coders *host.Spares[*batch.Coders]
}

const (
	smallBatch  = 4 << 20 // more than usual clients send
	middleBatch = 16 << 20
	// codersAtRest is how many coders the first validator keeps without a load. Under load it has one for each busy core.
	codersAtRest = 8
	// turnPatience is the polling interval of a batch that waits for a validator.
	turnPatience = 2 * time.Millisecond
)

func newValidators(h host.Host, b core.MemoryBudgets) *validators {
	largest := int(cmp.Or(b.Decompressed, batch.DefaultMaxDecompressed))
	large := func(bytes int, most int64) validator {
		fresh := func() *batch.Coders { return batch.NewLargeCoders(bytes) }
		return validator{bytes: bytes, most: most, taken: host.NewCounter(h.Tasks), coders: host.NewSpares(h.Tasks, int(most), fresh)}
	}
	kept := int(min(cmp.Or(b.Validations, codersAtRest), codersAtRest))
	first := validator{bytes: smallBatch, most: b.Validations}
	first.coders = host.NewElasticSpares(h.Tasks, kept, batch.NewCoders)
	if first.most > 0 {
		first.taken = host.NewCounter(h.Tasks)
	}
	direct := h
	direct.Tasks = directTasks{h.Tasks}
	return &validators{host: h, direct: direct, large: host.NewCounter(h.Tasks), list: [...]validator{
		first,
		large(middleBatch, max(int64(largest/middleBatch/2), 1)),
		large(largest, 1),
	}}
}

// directTasks is for work that has a slot of package checkbudget, and so needs none of Tasks.Compute.
type directTasks struct{ host.Tasks }

func (directTasks) Compute(_ string, _ int, work func()) { work() }

// errConnectionClosing is the retriable error of a batch whose connection closes while it waits.
var errConnectionClosing = &batch.Error{Code: batch.NotLeaderOrFollower, Message: "the connection ends"}

// validate runs batch.Validate, off the connection's task if it is expensive. It waits for a validator until giveUp returns true,
// and adds the time spent waiting for that or for a core to waited.
func (v *validators) validate(giveUp func() bool, waited *time.Duration, records []byte, o batch.Options) (batch.Info, error) {
	if !batch.NeedsCompute(records, o) {
		return batch.Validate(records, o)
	}
	return v.compute(&v.host, giveUp, waited, records, o)
}

// compute is validate for a batch that is known to be expensive. h is v.host or v.direct.
func (v *validators) compute(
	h *host.Host, giveUp func() bool, waited *time.Duration, records []byte, o batch.Options,
) (info batch.Info, err error) {
	o.MaxDecompressed = cmp.Or(o.MaxDecompressed, v.list[len(v.list)-1].bytes)
	if info, err = v.list[0].inTurn(*h, giveUp, waited, records, o); !errors.Is(err, batch.ErrRoom) {
		return info, err
	}
	v.large.Add(1)
	for i := 1; i < len(v.list) && errors.Is(err, batch.ErrRoom); i++ {
		info, err = v.list[i].inTurn(*h, giveUp, waited, records, o)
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
		*waited += h.Clock.Now().Sub(began)
		if !entered {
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

// try validates a batch if it is small enough. It takes coders only once it has a slot, so there are never more
// coders than slots.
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
