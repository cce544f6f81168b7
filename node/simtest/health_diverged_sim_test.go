package simtest_test

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/wal"
)

// returnToStaggeredSnapshots restores two brokers to before records that the third keeps, and starts that one last.
func returnToStaggeredSnapshots(x *configWorld) func() {
	x.produce(x.record("common", 1))
	x.h.Clock.Sleep(2 * time.Second)
	older, newest := []*sim.Image{x.brokers[0].CopyDisk(), x.brokers[1].CopyDisk()}, x.brokers[2]
	for range 3 {
		x.produce(x.record("abandoned", 1))
	}
	x.h.Clock.Sleep(100 * time.Millisecond)
	for _, n := range x.brokers {
		n.Crash(sim.Power)
	}
	for i, disk := range older {
		x.brokers[i].RestoreDisk(disk)
		x.boot(i)
	}
	kept := x.produce(x.record("acknowledged", 1))
	x.boot(2)
	x.await("the broker has started", func() bool { return !x.refuses(2) })
	return func() {
		newest.Crash(sim.Kill)
		var found offline.Diverged
		var err error
		done := false
		newest.Boot(func(h host.Host) {
			found, err = offline.DiscardDiverged(h, wal.Options{FirstFileSize: x.config.WALFirstBytes, FileSize: x.config.WALFileBytes}, true)
			done = true
		})
		x.await("the replicas are discarded", func() bool { return done })
		x.must(err)
		x.want(!found.Metadata && len(found.Partitions) == 1 && found.Partitions[0] == "t-0", "got %+v, want only t-0 discarded", found)
		newest.Crash(sim.Power)
		x.boot(2)
		x.want(x.holds(0, kept), "got no record at offset %d, want the acknowledged one", kept)
	}
}

// recoverBesideQuorum makes a broker the only voter while the two others are running.
func recoverBesideQuorum(x *configWorld) func() {
	i := x.bystander()
	n := x.brokers[i]
	n.Crash(sim.Kill)
	kept := x.produce(x.record("acknowledged", 1))
	var err error
	done := false
	n.Boot(func(h host.Host) {
		_, err = offline.RecoverCatalog(h, wal.Options{FirstFileSize: x.config.WALFirstBytes, FileSize: x.config.WALFileBytes}, true)
		done = true
	})
	x.await("the metadata is recovered", func() bool { return done })
	x.must(err)
	n.Crash(sim.Power)
	x.boot(i)
	return func() {
		n.Crash(sim.Kill)
		x.await("the broker is fenced", func() bool { return x.refuses(i) })
		q := &wire.UnregisterBrokerRequest{BrokerId: int32(i + 1), MillraceGone: int8(adminapi.GoneForReplace)}
		x.must(x.eventually("replace the broker", func() error {
			return x.ask(x.listens[0], q).(*wire.UnregisterBrokerResponse).ErrorCode.Err()
		}))
		n.ReplaceDisk()
		x.boot(i)
		x.want(x.holds(0, kept), "got no record at offset %d, want the acknowledged one", kept)
	}
}
