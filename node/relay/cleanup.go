package relay

import (
	"errors"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

const (
	// sweepLifetimes is the interval between sweeps, in lifetimes of an object.
	sweepLifetimes = 20
	// deleteWidth is the number of concurrent deletions.
	deleteWidth = 8
)

// cleanup is what the cleaner task has to do. The task runs only while there is something.
type cleanup struct {
	running bool
	// own lists this broker's objects, the oldest first.
	own []ownObject
	// sweepAt is when the next sweep is due, if sweeps > 0. Two follow the last use of the bucket: the first may come
	// before the objects of that time are void.
	sweepAt host.Instant
	sweeps  int
	// refusal is why the store has refused the last deletions, or nil.
	refusal error
}

type ownObject struct {
	name   string
	voidAt host.Instant
}

// Sweep makes sure that the objects which exist now are deleted once they are void, whichever broker has written them.
func (r *Relay) Sweep() { r.deleteLater("", false) }

// deleteLater is Sweep, and also deletes an object without waiting for a sweep if it is known to exist.
func (r *Relay) deleteLater(name string, exists bool) {
	r.cleaning.Do(func() {
		c, now := &r.cleanup, r.host.Clock.Now()
		if exists {
			c.own = append(c.own, ownObject{name, now.Add(r.lifetime())})
		}
		if c.sweeps == 0 {
			c.sweepAt = now.Add(sweepLifetimes * r.lifetime())
		}
		c.sweeps = 2
		if !c.running {
			c.running = r.tasks.Go("relay.cleaner", r.clean)
		}
	})
}

// clean is the cleaner task. An object that it fails to delete is left to a sweep, and a failed sweep is repeated.
func (r *Relay) clean() {
	for running := true; running && r.tasks.Sleep(r.lifetime()/2); {
		names, sweep := r.takeDue()
		err := r.deleteAll(names)
		if err == nil && sweep {
			err = r.sweep()
		}
		if err != nil && !r.tasks.Stopped() {
			r.limited.Warn("cannot delete the objects of replication from the bucket; retrying later", "reason", err)
		}
		r.cleaning.Do(func() {
			c := &r.cleanup
			if err != nil {
				c.sweeps = max(c.sweeps, 1)
			}
			switch {
			case errors.Is(err, host.ErrBucketRefused):
				c.refusal = err
			case err == nil && (sweep || len(names) > 0):
				c.refusal = nil
			}
			running = len(c.own) > 0 || c.sweeps > 0
			c.running = running
		})
	}
}

// takeDue removes this broker's void objects from the list, and reports whether a sweep is due.
func (r *Relay) takeDue() (names []string, sweep bool) {
	r.cleaning.Do(func() {
		c, now := &r.cleanup, r.host.Clock.Now()
		for len(c.own) > 0 && c.own[0].voidAt <= now {
			names = append(names, c.own[0].name)
			c.own = c.own[1:]
		}
		if sweep = c.sweeps > 0 && now >= c.sweepAt; sweep {
			c.sweeps--
			c.sweepAt = now.Add(sweepLifetimes * r.lifetime())
		}
	})
	return names, sweep
}

// sweep deletes the objects whose names show that they are void. It leaves them another lifetime, for their writer to
// delete them, and because wall clocks differ.
func (r *Relay) sweep() error {
	if err := r.o.Allowed(); err != nil {
		return err // the wall clock may not be usable before
	}
	limit := r.host.Clock.Wall().Add(-r.lifetime())
	read := func(q bucketio.Query) (bucketio.Page, error) {
		if err := r.o.Allowed(); err != nil {
			return bucketio.Page{}, err
		}
		r.stats.Lists.Add(1)
		return bucketio.ReadPage(r.o.Bucket, q, r.host.Clock.Now().Add(r.lifetime()))
	}
	return bucketio.Walk(bucketio.Query{Prefix: Prefix}, read, func(page []host.Object) error {
		return r.deleteAll(voidBefore(page, limit))
	})
}

func voidBefore(page []host.Object, limit time.Time) (names []string) {
	for _, o := range page {
		if voidAt, ours := VoidAt(o.Name); ours && voidAt.Before(limit) {
			names = append(names, o.Name)
		}
	}
	return names
}

func (r *Relay) deleteAll(names []string) error {
	if len(names) == 0 {
		return nil
	}
	if err := r.o.Allowed(); err != nil {
		return err
	}
	err := r.tasks.Each("relay.delete", len(names), deleteWidth, func(i int) error {
		return r.retry(func(host.Instant) error {
			r.stats.Deletes.Add(1)
			return r.o.Bucket.Delete(names[i], r.host.Clock.Now().Add(r.lifetime()))
		})
	})
	if r.KeepsVersions() && r.warnedOfVersions.Set(struct{}{}) {
		r.host.Log.Warn("the bucket keeps deleted versions, so every replicated byte stays and is billed: " +
			"use a bucket without versioning, or expire noncurrent versions under " + Prefix + " by a lifecycle rule")
	}
	return err
}

// DeletionRefusal returns why the store refuses to list or delete void objects, or nil.
func (r *Relay) DeletionRefusal() (err error) {
	r.cleaning.Do(func() { err = r.cleanup.refusal })
	return err
}

// KeepsVersions reports whether a deletion has shown that the bucket keeps the deleted object as a version.
func (r *Relay) KeepsVersions() bool {
	b, ok := r.o.Bucket.(host.VersionedBucket)
	return ok && b.KeepsVersions()
}
