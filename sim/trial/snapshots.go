package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/schemas"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// snapshotOperator runs a cluster twice from one snapshot of its disks. The first run stands for a copy that starts while
// its original is stopped, and equally for the time that a return to a snapshot discards. The second run claims the
// bucket, and is the one to keep. Then the cluster is lost, and restored in several ways (snapshots_restores.go).
type snapshotOperator struct {
	*carelessOperator
}

// timeline is what one run of a cluster has acknowledged.
type timeline struct {
	name   string
	values map[string][]string
	// backup is the number of its last backup, and saved the number of records that this has of each topic.
	backup int32
	saved  map[string]int
	// schemaID is the id of the schema that it has registered after its fork, or 0.
	schemaID int32
}

// snapshotTopics have one partition each. The first is tiered.
var snapshotTopics = []string{ledgerTopic, plainTopic}

func (l *timeline) fork(name string) *timeline {
	next := &timeline{name: name, values: map[string][]string{}, backup: l.backup, saved: l.saved}
	for _, topic := range snapshotTopics {
		next.values[topic] = slices.Clone(l.values[topic])
	}
	return next
}

func (w *tieredStorage) runSnapshotOperator() bool {
	o := &snapshotOperator{carelessOperator: w.newOperator()}
	o.production = o.newSite("production", sim.Pick(o.d, 1, 1, 3))
	o.owner, o.c = o.production, o.production.client("operator")
	defer o.c.Close()
	common := new(timeline).fork("common")
	if !o.createTopics() || !o.work(common, 1, true) {
		return false
	}
	if o.d.Chance(0.5) && !o.write(common, o.d.Between(1, 3)) {
		return false
	}
	snapshot := o.takeSnapshot()
	discarded, kept := common.fork("discarded"), common.fork("kept")
	if !o.work(discarded, 1, o.d.Chance(0.75)) || !o.returnTo(snapshot) || !o.work(kept, 0, o.d.Chance(0.25)) {
		return false
	}
	o.t.host.Clock.Sleep(o.w.plan.ListLag + 2*time.Second)
	if discarded.backup > common.backup && !o.checkPreview(common, discarded) {
		return false
	}
	o.production.destroy()
	for o.tier.pending > 0 { // the bucket must not change between the restores
		o.t.host.Clock.Sleep(10 * time.Millisecond)
	}
	o.t.host.Clock.Sleep(o.w.plan.ListLag)
	return o.checkRestores(common, discarded, kept)
}

func (o *snapshotOperator) createTopics() bool {
	o.c.SetReplicas(int16(len(o.production.own)))
	return all(snapshotTopics, func(topic string) bool {
		return o.t.eventually(checks.D17, "liveness: creating "+topic, func() error {
			o.c.Turn()
			err := o.c.CreateTopic(topic, 1, "retention.ms", "-1", "remote.storage.enable", fmt.Sprint(topic == ledgerTopic))
			if client.IsCode(err, wire.ErrTopicAlreadyExists) {
				return nil
			}
			return err
		})
	})
}

// work perhaps registers a schema, writes at least minRecords to each topic, and perhaps makes a backup.
func (o *snapshotOperator) work(l *timeline, minRecords int64, backUp bool) bool {
	if o.d.Chance(0.6) && !o.register(o.production, l) {
		return false
	}
	if !o.write(l, sim.Pick(o.d, minRecords, o.d.Between(1, 8))) {
		return false
	}
	return !backUp || o.t.eventually(checks.D17, "liveness: a backup", func() error {
		r, err := backupJob(o.c, adminapi.CallBackupCreate, &adminapi.BackupRequest{Job: o.job()})
		if err == nil {
			l.backup, l.saved = r.Number, map[string]int{ledgerTopic: len(l.values[ledgerTopic]), plainTopic: len(l.values[plainTopic])}
		}
		return err
	})
}

// write appends records to each topic, and waits until those of the tiered one are uploaded.
func (o *snapshotOperator) write(l *timeline, records int64) bool {
	producer := client.NewProducer(o.c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: progressTimeout})
	for range records {
		for _, topic := range snapshotTopics {
			value := fmt.Sprint(l.name, "/", len(l.values[topic]))
			b := &client.Batch{Topic: topic, Records: []client.Record{{Value: []byte(value), Timestamp: o.t.host.Clock.Wall().UnixMilli()}}}
			producer.Send(b)
			for producer.Pump() {
			}
			if b.Outcome != client.Acked {
				o.t.violate(checks.D17, "liveness: writing %s to %s: %v", value, topic, b.Err)
				return false
			}
			l.values[topic] = append(l.values[topic], value)
		}
		o.t.host.Clock.Sleep(time.Duration(o.d.Skewed(1, 1500)) * time.Millisecond)
	}
	return o.t.eventually(checks.D17, "liveness: the upload of "+l.name, func() error {
		o.c.Turn()
		pending, _, err := o.c.ListOffset(ledgerTopic, 0, earliestPendingUpload)
		if want := int64(len(l.values[ledgerTopic])); err == nil && pending < want {
			err = fmt.Errorf("it is at offset %d of %d", pending, want)
		}
		return err
	})
}

// register registers a schema that no other run has.
func (o *snapshotOperator) register(s *site, l *timeline) bool {
	content := schemas.Content{Type: schemas.Avro, Text: fmt.Sprintf(`{"type":"fixed","name":%q,"size":1}`, l.name)}
	return o.t.eventually(checks.D17, "liveness: registering a schema in "+s.name, func() error {
		return s.own[0].call("harness: registry", func(b *node.Broker) error {
			if _, err := b.Schemas().Repair(registryTimeout, 0); err != nil {
				return err
			}
			_, err := b.Schemas().Change(registryTimeout, func(m *schemas.Image) ([]schemas.Record, error) {
				v, records, err := m.Register(l.name, schemas.Candidate{Content: content})
				if err == nil {
					l.schemaID = v.ID
				}
				return records, err
			})
			return err
		})
	})
}

// takeSnapshot powers the cluster off, copies its disks, and starts it again.
func (o *snapshotOperator) takeSnapshot() (disks []*sim.Image) {
	o.production.destroy()
	for _, b := range o.production.own {
		disks = append(disks, b.node.CopyDisk())
	}
	o.production.boot()
	return disks
}

// returnTo starts the cluster from a snapshot, and claims the buckets as the manual says.
func (o *snapshotOperator) returnTo(disks []*sim.Image) bool {
	o.t.host.Clock.Sleep(2 * time.Second)
	o.production.destroy()
	o.t.host.Clock.Sleep(o.w.plan.ListLag + time.Second)
	for i, b := range o.production.own {
		b.node.RestoreDisk(disks[i])
	}
	o.production.boot()
	return o.t.eventually(checks.D17, "liveness: the claim after a snapshot", func() error {
		_, err := remoteJob(o.c, adminapi.CallRemoteClaim, &adminapi.RemoteClaimRequest{Job: o.job()})
		return err
	})
}
