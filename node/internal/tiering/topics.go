package tiering

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/partition/remote"
)

// Topic is what a restore needs to create a topic again.
type Topic struct {
	ID          catalog.ID      `json:"id"`
	Name        string          `json:"name"`
	Partitions  int32           `json:"partitions"`
	Replication int16           `json:"replication"`
	Grows       bool            `json:"grows,omitempty"`
	Configs     catalog.Configs `json:"configs"`
	// Retention has the effective configs that delete records, because another cluster's defaults may delete more.
	Retention catalog.Configs `json:"retention"`
	// Backup is the number of the last backup that had begun when the object TopicObject was written.
	Backup int32 `json:"backup,omitempty"`
}

// TopicOf describes a topic with its effective configuration.
func TopicOf(t *catalog.Topic, c config.Topic) *Topic {
	return &Topic{ID: t.ID, Name: t.Name, Partitions: int32(len(t.Partitions)), Replication: int16(len(t.Partitions[0].Replicas)), Grows: t.Grows,
		Configs: t.Configs, Retention: RetentionOf(c)}
}

// RetentionOf returns Topic.Retention.
func RetentionOf(c config.Topic) catalog.Configs {
	var policies []string
	if c.Compact {
		policies = append(policies, "compact")
	}
	if c.Delete {
		policies = append(policies, "delete")
	}
	return catalog.Configs{
		{Name: "cleanup.policy", Value: strings.Join(policies, ",")},
		{Name: "retention.bytes", Value: strconv.FormatInt(c.RetentionBytes, 10)},
		{Name: "retention.ms", Value: strconv.FormatInt(c.RetentionMs, 10)},
	}
}

// TopicObject is the name of the object that describes a tiered topic.
func TopicObject(id catalog.ID) string { return remote.TopicDir(remote.Topics, id) + "topic" }

func (s *Service) isDescribed(at led) bool {
	var was *Topic
	s.lock.Do(func() { was, _ = s.described.Get(at.topic.ID) })
	return reflect.DeepEqual(was, TopicOf(at.topic, at.policy.Topic))
}

func (s *Service) describe(at led) error {
	t := TopicOf(at.topic, at.policy.Topic)
	var backups Backups
	s.broker.Store.Catalog().Document(BackupDocument, &backups)
	dated := *t
	dated.Backup = backups.Begun
	err := s.Client.PutJSON(TopicObject(t.ID), dated, false)
	if err == nil {
		s.lock.Do(func() { s.described = s.described.Set(t.ID, t) })
	}
	return err
}

// BackupDocument is the key of Backups in the cluster metadata.
const BackupDocument = "remote/backup"

// Backups is the state of a cluster's backups.
type Backups struct {
	// Begun is the number of the last backup that was begun, and Complete that of the last complete one, which began at Time.
	Begun    int32     `json:"begun"`
	Complete int32     `json:"complete"`
	Time     time.Time `json:"time,omitzero"`
	// Topics are those whose extents these backups need, even after the topics were deleted.
	Topics []catalog.ID `json:"topics,omitempty"`
}

// watchTopics is the task that sweeps when a topic is purged, when a backup lets go of one, and at intervals.
func (s *Service) watchTopics() {
	b, seen, due := s.broker, catalog.Empty(), s.now()
	for s.Client.Tasks.Sleep(s.interval()) {
		image := b.Store.Catalog()
		if b.Store.Controller() != b.Config.NodeID || s.standing.Load().err != nil {
			due = s.now()
			continue
		}
		changed := image.Documents != seen.Documents || image.Deleted != seen.Deleted
		ordered.Diff(seen.Topics, image.Topics, func(_ ordered.String, was, is **catalog.Topic) {
			changed = changed || was != nil && (is == nil || (*is).ID != (*was).ID)
		})
		if seen = image; !changed && s.now() < due {
			continue
		}
		found, pause := survey{repair: true}, s.sweepInterval()
		err := s.sweepTopics(&found)
		if err != nil {
			s.warn(err)
		}
		if err != nil || found.Deleted > 0 { // an upload may have been in flight
			pause = min(pause, 10*s.interval())
		}
		due = s.now().Add(pause)
	}
}

// sweepTopics deletes the objects of topics that no longer exist. A topic's id is never used again, and the metadata is read after
// the listing, so it has every topic that is listed and was not deleted.
func (s *Service) sweepTopics(into *survey) error {
	ids, err := s.Client.TopicIDs()
	if err != nil || len(ids) == 0 {
		return err
	}
	image, held, err := s.mayDelete()
	if err != nil || held && !into.force {
		return err
	}
	var backups Backups
	image.Document(BackupDocument, &backups)
	for _, id := range ids {
		if _, stored := image.StoredTopic(id); stored || slices.Contains(backups.Topics, id) {
			continue
		}
		if err := s.Client.Walk(remote.TopicDir(remote.Topics, id), func(page []host.Object) error {
			var names []string
			for _, o := range page {
				if _, _, _, ok := remote.ParseObject(o.Name); ok || o.Name == TopicObject(id) {
					into.Orphans, into.OrphanBytes, names = into.Orphans+1, into.OrphanBytes+o.Size, append(names, o.Name)
				}
			}
			return s.deleteOrphans(into, names, nil)
		}); err != nil {
			return err
		}
	}
	return nil
}
