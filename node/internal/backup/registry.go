package backup

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/schemalog"
	"millrace/node/schemas"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// registryTimeout limits each call of the Schema Registry.
const registryTimeout = 10 * time.Second

// emptySchemasTopic stands for a registry that was first used after the backup. The loss of its schemas is recorded under
// this topic, and keeps their ids from being assigned again. Its id is fixed, so that a restore can be continued.
func emptySchemasTopic() *storedTopic {
	sum := sha256.Sum256([]byte(catalog.SchemasTopic))
	return &storedTopic{ID: catalog.ID(sum[:16]), Name: catalog.SchemasTopic, Partitions: 1, Replication: 3,
		Configs: catalog.SchemasTopicConfigs()}
}

// readRegistry returns the schemas of a backup in the restore's bucket. t is its topic of the registry.
func (r *restoration) readRegistry(version int, t *storedTopic) (image *schemas.Image, err error) {
	job := &partitionJob{ID: t.partition(0), Stored: t.stored(0), Plan: &planOptions{Version: version, InTier: r.source == r.buckets.Tier}}
	var unreadable error
	err = r.retry(func() error {
		p, err := r.planPartition(job, nil)
		if err != nil {
			return err
		}
		image = new(schemas.Image)
		err = r.eachRecord(p, func(record *batch.Record) {
			image = image.Apply(record.Offset, schemas.Record{Key: bytes.Clone(record.Key), Value: bytes.Clone(record.Value)})
		})
		if err == nil && len(p.Missing) > 0 {
			err = fmt.Errorf("%s: %w", describeGap(t.Name, 0, p.Missing[0]), remote.ErrCorrupt)
		}
		if remote.Unreadable(err) {
			unreadable, err = err, nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return image, unreadable
}

// findAssignedIDs sets assignedIDs for the restore of a cluster. Later backups have the ids that were assigned after this
// one, and their topics can still be restored one by one.
func (r *restoration) findAssignedIDs() error {
	used, highest, err := r.findSavedIDs(func(number int32) bool { return number >= r.m.Number })
	if err != nil {
		return err
	}
	if r.m.topic(catalog.SchemasTopic) == nil {
		if !used && !r.uploadsHadRegistry() {
			return nil
		}
		r.m.Topics = append(r.m.Topics, emptySchemasTopic())
	}
	claims, err := buckets.ReadHistory(r.inventory.reader)
	if err != nil {
		return err
	}
	own := r.broker.Store.Catalog().ClusterID
	reclaims := slices.DeleteFunc(claims.Disputed(), func(c buckets.Claim) bool { return c.Cluster == own })
	r.assignedIDs = assignedIDs(highest, claims.Successors(r.report.Cluster, own)+len(reclaims))
	return nil
}

// findSavedIDs reports whether one of the wanted backups has a registry, and their highest id.
func (r *restoration) findSavedIDs(wanted func(number int32) bool) (used bool, highest int32, _ error) {
	for _, e := range r.inventory.entries {
		if !wanted(e.number) {
			continue
		}
		image, err := r.registryOf(e)
		if remote.Unreadable(err) {
			r.warn("the schemas of backup %d are unreadable, so it is unknown which ids it has: %v", e.number, err)
		} else if err != nil {
			return used, highest, err
		}
		if image != nil {
			used, highest = true, max(highest, image.HighestAnywhere())
		}
	}
	return used, highest, nil
}

// uploadsHadRegistry reports whether the uploads that an exact restore leaves out are of a cluster with a registry.
func (r *restoration) uploadsHadRegistry() bool {
	if r.q.AddsNewer() || r.buckets.Tier == nil { // addTiered has looked
		return false
	}
	found, err := r.readTiered(r.buckets.Tier.Client)
	if err != nil {
		r.warn("it is unknown whether schema ids were assigned after the backup: %v", err)
	}
	return slices.ContainsFunc(found, func(t tieredTopic) bool { return t.description.Schemas })
}

// assignedIDs returns the id up to which other clusters may have assigned ids. Each restore and each `remote claim` has
// skipped a margin of them, and its cluster may have been lost without a backup.
func assignedIDs(highestSaved int32, margins int) int32 {
	return int32(min(int64(highestSaved)+int64(margins)*schemalog.RepairMargin, math.MaxInt32))
}

// registryOf returns nil for a backup without a registry, and what is readable of a damaged one.
func (r *restoration) registryOf(e entry) (*schemas.Image, error) {
	m := r.m
	if e.number != m.Number {
		var err error
		if m, err = r.inventory.read(e); err != nil {
			return nil, err
		}
	}
	t := m.topic(catalog.SchemasTopic)
	if t == nil {
		return nil, nil
	}
	return r.readRegistry(m.Version, t)
}

// mayLackSchemas reports whether the restored topic shows that records may have ids which the restored registry lacks:
// it has records from after the backup, or it is the registry's topic and incomplete.
func (t *storedTopic) mayLackSchemas() bool {
	for index, p := range t.reports {
		if p.End > t.stored(int32(index)).End {
			return true
		}
		incomplete := len(p.Missing) > 0 || p.Failure != ""
		if t.Name == catalog.SchemasTopic && incomplete {
			return true
		}
	}
	return false
}

// skipAssignedIDs makes the restored registry writable, above all ids that may have been assigned after the backup. Every
// restored registry begins with an accepted loss, so it assigns no id if this step is missed.
func (r *restoration) skipAssignedIDs() {
	if r.m.topic(catalog.SchemasTopic) == nil || r.report.RepairRegistry {
		return
	}
	err := r.retryUpTo(10, func() error {
		highest, err := r.registry.Repair(registryTimeout, 0)
		r.report.SkippedSchemaIDs = highest
		return err
	})
	if err != nil {
		r.report.RepairRegistry = true
		r.warn("the schema ids that may have been assigned after the backup were not skipped: %v", err)
	}
}
