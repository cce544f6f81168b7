package trial

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/partition/remote"
	"millrace/sim/internal/checks"
)

// fillBuckets makes the buckets refuse all PUTs for a while. Recorded deletions must go on (B3), a fresh copy of the
// cluster must delete nothing else (B7), and `remote free` must spare what the backups need (B8).
func (o *carelessOperator) fillBuckets() bool {
	o.t.world.Reach("(careless) full bucket")
	decided := o.unknown
	if !o.deleteOrphans() {
		return false
	}
	o.tier.full, o.vault.full = true, true
	stopCopy := o.startFreshCopy()
	o.deleteRecords()
	ok := o.awaitDeleted(decided) && o.free()
	stopCopy()
	o.tier.full, o.vault.full = false, false
	return ok && o.backUp()
}

// startFreshCopy starts a copy of production that no heartbeat can expose, and deletes tiered records on it.
func (o *carelessOperator) startFreshCopy() (stop func()) {
	if o.t.exempt(checks.ExemptCopyOfCluster, len(o.production.own) > 1) {
		return func() {}
	}
	o.t.world.Reach("(careless) copy on a full bucket")
	o.copyDisk()
	s := o.newSite("copy", 1)
	s.destroy()
	s.own[0].node.RestoreDisk(o.oldDisk)
	s.boot()
	c := s.client("operator")
	defer c.Close()
	o.t.eventually(checks.D17, "liveness: deleting records on a copy", func() error {
		_, err := c.DeleteRecords(ledgerTopic, 1, -1)
		return err
	})
	o.t.host.Clock.Sleep(3 * time.Second) // until its silence after the start has ended
	return s.destroy
}

func (o *carelessOperator) awaitDeleted(names []string) bool {
	return o.t.eventually(checks.B3, "bucket: the deletions from a full bucket", func() error {
		for _, name := range names {
			if _, exists := o.tier.objects.Get(ordered.String(name)); exists {
				return fmt.Errorf("%s is left", name)
			}
		}
		return nil
	})
}

// free runs `remote free`, which must delete new orphans although that cannot be recorded.
func (o *carelessOperator) free() bool {
	u := remote.Upload{Nonce: 8}
	orphan := u.Object(remote.Dir(remote.Topics, [16]byte{8}, 0), 0)
	o.tier.objects = o.tier.objects.Set(ordered.String(orphan), &object{data: []byte("records")})
	o.tier.freeing, o.vault.freeing = true, true
	ok := o.t.eventually(checks.B3, "bucket: freeing a full bucket", func() error {
		r, err := remoteJob(o.c, adminapi.CallRemoteOrphans, &adminapi.RemoteOrphansRequest{Job: o.job()})
		if err != nil {
			return err
		}
		q := &adminapi.RemoteFreeRequest{Job: o.job(), Orphans: r.Orphans.Fingerprint}
		_, err = remoteJob(o.c, adminapi.CallRemoteFree, q)
		return err
	})
	o.tier.freeing, o.vault.freeing = false, false
	return ok && o.awaitDeleted([]string{orphan})
}
