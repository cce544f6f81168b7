package commit

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/node/host"
)

var seeds = flag.Uint64("seeds", 4, "the number of seeds of TestSeeds")

// TestSeeds runs two committers against a user, and a catalog and a bucket with faults. Between any two requests of a
// committer the others may act.
func TestSeeds(t *testing.T) {
	var sum Work
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, seed, &sum) })
	}
	t.Logf("%+v", sum)
	if sum.Merged == 0 || sum.Expired == 0 || sum.Deleted == 0 {
		t.Errorf("got %+v, want work of every kind", sum)
	}
}

type trial struct {
	*fixture
	random     *rand.Rand
	committers [2]*Table
	busy       [2]bool
	work       *Work
}

func runSeed(t testing.TB, seed uint64, work *Work) {
	r := &trial{fixture: newFixture(t), random: rand.New(rand.NewPCG(seed, 1)), work: work}
	env := r.table.env
	env.Bucket = &faultyBucket{r.bucket.Memory, func([]byte) error {
		if r.oneIn(40) {
			r.step()
		}
		if r.oneIn(60) {
			return errBucket
		}
		return nil
	}}
	env.Catalog = icebergtest.Client{Catalog: r.user.Catalog, Fault: func(write bool, _ time.Duration) icebergtest.Fault {
		if r.oneIn(8) {
			r.step()
		}
		if write && r.oneIn(3) {
			return icebergtest.Fault(r.random.IntN(int(icebergtest.Faults)))
		}
		return icebergtest.None
	}}
	for i := range 100 {
		if i%50 == 0 {
			r.committers = [2]*Table{New(env, tableID, r.table.source), New(env, tableID, r.table.source)}
		}
		r.step()
		if i%10 == 9 {
			r.check()
		}
	}
	r.appendFiles(1)
	r.clock.Sleep(48 * time.Hour)
	r.maintain(allJobs)
	r.check()
}

func (r *trial) oneIn(n int) bool { return r.random.IntN(n) == 0 }

func (r *trial) step() {
	r.clock.Sleep(time.Duration(r.random.IntN(30)) * time.Minute)
	switch pending, c := r.user.Catalog.Pending(), r.random.IntN(2); {
	case pending > 0 && r.oneIn(3):
		r.tolerate(r.user.Catalog.Deliver(r.random.IntN(pending)))
	case r.oneIn(8):
		r.userActs()
	case !r.busy[c]:
		r.busy[c] = true
		r.tolerate(r.round(r.committers[c]))
		r.busy[c] = false
	}
}

func (r *trial) round(t *Table) error {
	s, err := t.Load()
	if err != nil {
		return err
	}
	if r.oneIn(3) {
		return t.Append(s, r.change(s, 1+r.random.Int64N(9), 1, 2))
	}
	work, err := t.Maintain(s, allJobs)
	r.work.Merged += work.Merged
	r.work.Expired += work.Expired
	r.work.Deleted += work.Deleted
	return err
}

// tolerate accepts the injected faults, and what an outdated State causes.
func (r *trial) tolerate(err error) {
	for _, expected := range []error{errBucket, icebergtest.ErrTimeout, iceberg.ErrConflict, host.ErrNotExist} {
		if errors.Is(err, expected) {
			return
		}
	}
	r.must(err)
}

func (r *trial) userActs() {
	m := r.load().Metadata
	if r.oneIn(5) {
		r.must(r.user.Tag(fmt.Sprint("tag", r.random.IntN(2))))
	}
	if r.oneIn(3) {
		r.must(r.user.Rollback(1 + r.random.IntN(3)))
	} else if len(m.Snapshots) > 0 && r.oneIn(5) {
		r.must(r.user.Update(m.SetHead(m.Snapshots[r.random.IntN(len(m.Snapshots))].ID)))
	}
	if r.oneIn(3) {
		r.must(r.user.Rewrite(r.random.IntN(6)))
	}
	if r.oneIn(3) {
		r.must(r.user.Expire(1 + r.random.IntN(2)))
	}
	// Only the user can cause a pause: after any other step, load fails the test.
	if _, err := r.table.Load(); err != nil {
		r.wantPause(r.table, PositionUnknown)
		r.must(r.table.Rebuild(Rebuild{ID: fmt.Sprint(r.random.Uint64())}))
	}
	r.checkRows(r.load())
}
