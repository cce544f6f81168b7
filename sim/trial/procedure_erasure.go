package trial

import (
	"bytes"
	"cmp"
	"crypto/sha512"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/login"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "erasure" deletes recognizable values in each way that the manual names, and later searches all files
// for them (R4). It has a cluster of its own, so that no other load overwrites them by chance.

const (
	// erasureTime stands for the manual's 20 minutes.
	erasureTime = time.Minute
	// A segment has several blocks, so that a few new records do not overwrite all of a recycled file.
	erasureSegmentBytes = 16 << 10
	erasureRecordBytes  = 3 << 10
	// erasureRecords fills two segments. Only the successor of a full segment gets a large recycled file.
	erasureRecords = 2 * (erasureSegmentBytes / erasureRecordBytes)
)

// erasure is the state of that procedure.
type erasure struct {
	outages
	purged, truncated, expired, compacted, kept *outagePartition
	secrets                                     []secret
}

// secret is a value that must be erased.
type secret struct {
	what  string
	value []byte
}

func eraseData(r *round) {
	x := &erasure{t: r.t, d: r.d, session: 3 * time.Second}
	r.err = x.inCluster("erasure-", sim.Pick(r.d, 1, 3, 3), x.configure, x.run)
}

func (x *erasure) configure(b *broker, c *node.Config, nodes int) {
	b.node.SetLimits(map[string]int{limits.ErasureMillis.Name: int(erasureTime.Milliseconds())})
	c.Properties = map[string]string{balanceConfig: "false"}
	c.Lanes, c.SegmentBytes, c.SpareBytes, c.ScrubInterval, c.Rack = 1, erasureSegmentBytes, 1, time.Hour, ""
	c.RetentionInterval, c.CleanInterval, c.CheckpointInterval = time.Second, time.Second, erasureTime/40
	// In a small WAL, the few records would already cause the reuse of files.
	c.WALFileBytes, c.WALMaxBytes = 4*c.WALFileBytes, 16*c.WALMaxBytes
	if nodes > 1 {
		setSessionTimeout(c, x.session)
	}
}

func (x *erasure) run() {
	x.settle()
	for _, p := range []**outagePartition{&x.purged, &x.truncated, &x.expired, &x.compacted, &x.kept} {
		*p = x.createPartitionOn(x.ids, 1)
	}
	x.compacted.key = []byte("customer")
	stops := len(x.ids) > 1 && x.d.Chance(0.6)
	steps := []func(){x.writeSecrets, x.deleteSecrets}
	if stops { // the others retain entries for this broker, and it may keep the secrets until it returns
		steps = slices.Insert(steps, int(x.d.Below(2)), x.stopOne)
	}
	for _, step := range steps {
		step()
	}
	if !stops && x.d.Chance(0.5) {
		x.restartOne()
	}
	x.expectErasure()
	for _, id := range filter(x.ids, x.absent) {
		x.bringBack(id)
		x.expectErasure()
	}
	x.await(checks.P4, func() error { return x.readBack(x.kept, checks.P4) })
}

func (x *erasure) stopOne() {
	b := x.brokers[sim.Pick(x.d, x.ids...)]
	x.log("a broker is down during the erasure", "broker", b.id)
	x.sleep(time.Second) // no write is in flight, so the others need not wait for it
	b.node.Crash(sim.Kill)
	b.absent, b.since = true, x.t.world.Now()
	x.c.Close()
	x.c = x.connect(2 * time.Second)
}

// restartOne interrupts a broker's erasure at some step.
func (x *erasure) restartOne() {
	x.trickle(time.Duration(x.d.Below(int64(erasureTime))))
	b := x.brokers[sim.Pick(x.d, x.ids...)]
	x.log("a broker crashes during the erasure", "broker", b.id)
	b.node.Crash(sim.Pick(x.d, sim.Kill, sim.Power))
	b.boot()
}

// writeSecrets stores the values, and proves that the search finds them.
func (x *erasure) writeSecrets() {
	for i, what := range []string{"a purged topic", "deleted records", "expired records", "a compacted key"} {
		p := x.partitions[i]
		x.secrets = append(x.secrets, secret{what, p.marker})
		x.fillSegments(p, p.marker)
	}
	x.fillSegments(x.kept, x.kept.marker)
	x.secrets = append(x.secrets, secret{"an old password", x.changePassword()})
	x.sleep(2 * time.Second)
	for _, s := range x.secrets {
		if !x.failed() && x.find(s) == "" {
			x.violate(checks.R4, "got no file with the value of %s before its deletion, want one", s.what)
		}
	}
}

func (x *erasure) fillSegments(p *outagePartition, value []byte) {
	for range erasureRecords {
		x.await(checks.P1, func() error { return x.write(x.c, p, fmt.Sprintf("%*s", erasureRecordBytes, value)) })
	}
}

// changePassword gives a user a new credential, and returns its salt.
func (x *erasure) changePassword() []byte {
	salt := fmt.Appendf(nil, "%016x", x.d.Uint64())
	q := &wire.AlterUserScramCredentialsRequest{
		Upsertions: []wire.AlterUserScramCredentialsRequestScramCredentialUpsertion{{
			Name: "customer", Mechanism: int8(catalog.SCRAMSHA512), Iterations: login.LeastIterations,
			Salt: salt, SaltedPassword: make([]byte, sha512.Size),
		}},
	}
	x.await(checks.P1, func() error {
		return request(x.c, x.anyAddr(), q, func(a *wire.AlterUserScramCredentialsResponse) error {
			return a.Results[0].ErrorCode.Err()
		})
	})
	return salt
}

// deleteSecrets returns once clients can see all deletions.
func (x *erasure) deleteSecrets() {
	x.alter(x.expired, "retention.ms", "1000")
	x.alter(x.compacted, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
	x.fillSegments(x.compacted, []byte("another value"))
	x.await(checks.P1, func() error {
		if err := x.c.DeleteTopic(x.purged.topic); !client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
			return err
		}
		return nil
	})
	x.await(checks.P1, func() error {
		if err := x.c.Refresh(x.truncated.topic); err != nil {
			return err
		}
		_, err := x.c.DeleteRecords(x.truncated.topic, 0, -1)
		return err
	})
	for _, p := range []*outagePartition{x.truncated, x.expired, x.compacted} {
		x.await(checks.R2, func() error {
			got, err := readContents(x.c, client.TopicPartition{Topic: p.topic})
			served := false
			for _, r := range got.all {
				served = served || bytes.Contains(r.Value, p.marker)
			}
			return cmp.Or(err, differs(fmt.Sprint(p, " serves deleted records"), served, false))
		})
	}
	x.changePassword()
}

func (x *erasure) alter(p *outagePartition, configs ...string) {
	x.await(checks.P1, func() error { return alterConfigs(x.c, catalog.ResourceTopic, p.topic, configs...) })
}

// trickle lets a time pass. From some moment on, or never, it writes a few small records. Those of the truncated
// partition may get the file of a deleted segment.
func (x *erasure) trickle(d time.Duration) {
	now := x.t.world.Now
	end, from := now()+d, now()+time.Duration(x.d.Below(int64(erasureTime*5/4)))
	for now() < end && !x.failed() {
		if now() >= from {
			p := sim.Pick(x.d, x.truncated, x.kept)
			x.t.world.Note("erasure: a write to %v: %v", p, x.write(x.c, p, "another value"))
		}
		x.sleep(min(2*time.Second, max(end-now(), 0)))
	}
}

// expectErasure waits for erasureTime, from when all present brokers run, and then searches their files.
func (x *erasure) expectErasure() {
	for _, id := range filter(x.ids, x.present) {
		b := x.brokers[id]
		x.await(checks.P1, func() error { return differs(fmt.Sprint("broker ", id, " is up"), b.up(), true) })
	}
	x.trickle(erasureTime)
	for _, s := range x.secrets {
		if file := x.find(s); file != "" && !x.failed() {
			x.violate(checks.R4, "got the value of %s in %s after %v, want it in no file", s.what, file, erasureTime)
		}
	}
}

// find returns a file of a present broker that has a secret, or "".
func (x *erasure) find(s secret) string {
	for _, id := range filter(x.ids, x.present) {
		n := x.brokers[id].node
		for _, name := range n.Files() {
			if bytes.Contains(n.Contents(name), s.value) {
				return n.Name() + ":" + name
			}
		}
	}
	return ""
}
