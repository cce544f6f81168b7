package harness

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/testkit/verdict"
)

// referenceChunk is how much input a calm run gets at once, so that its batches fit into transactions and record locks.
const referenceChunk = 300

// addReferences runs the program again on a new cluster, with the same input and no faults. If the output differs, a second
// such run shows what differs anyway. It gets the partitions one after the other, to expose what depends on their interleaving.
func (r *run) addReferences(ctx context.Context) error {
	h := &r.history
	if r.Expect.Compare == "" || len(h.Progress) == 0 || h.Overflow {
		return nil
	}
	if r.ended || h.Stuck {
		h.ReferenceError = "the program did not finish its input"
		return nil
	}
	defer r.account("in calm runs")
	o := r.Options
	o.Rounds, o.Instances, o.Input, o.Expect.Check, o.Say = 0, 1, r.feeder.sent, "", func(verdict.Time, string) {}
	if r.seen.status().heartbeat == "" { // no group would give one instance all partitions
		o.Instances = r.Instances
	}
	for n := 1; n == 1 || (n == 2 && h.Differs()); n++ {
		r.Say(r.seen.now(), "running the program on the same input without faults")
		calm := newRun(o)
		calm.reference, calm.abortedInput, calm.knownInterval = n, r.abortedInput, r.seen.cycle().commit().interval
		if err := calm.execute(ctx); err != nil {
			return err
		}
		if calm.ended || calm.history.Stuck || calm.history.Overflow {
			h.ReferenceError = "the program exited or stalled in it"
			break
		}
		h.Unjudged = slices.Compact(slices.Sorted(slices.Values(append(h.Unjudged, calm.history.Unjudged...))))
		h.References = append(h.References, calm.history.Records)
		slices.SortStableFunc(o.Input, func(a, b *kgo.Record) int { return cmp.Compare(b.Partition, a.Partition) })
	}
	return nil
}

// feedAgain writes the input of a calm run as fast as the program takes it.
func (r *run) feedAgain(ctx context.Context) error {
	for chunk := range slices.Chunk(r.Input, min(referenceChunk, len(r.Input)/6+1)) {
		r.feeder.send(len(chunk))
		if err := r.feeder.flush(ctx); err != nil {
			return err
		}
		r.pause(ctx, 5*pollInterval)
		r.await(ctx, aimTimeout, func() bool {
			return r.knownInterval == 0 || r.knownInterval > frequentInterval || (r.seen.status().committedAt > 0 && r.feeder.backlog() <= len(chunk)/2)
		})
	}
	return nil
}
