package tiering

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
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
	// Backup is the number of the last backup that had begun when buckets.TopicObject was written.
	Backup int32 `json:"backup,omitempty"`
	// The rest exists since feature level 7, in that object only. Claim is the one under which it was written, and Schemas
	// says that the cluster had a Schema Registry topic.
	Claim   buckets.Claim `json:"claim,omitzero"`
	Schemas bool          `json:"schemas,omitempty"`
	// Purged means that the topic was deleted for good.
	Purged bool `json:"purged,omitempty"`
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

// ReadTopic reads the object that describes a tiered topic.
func ReadTopic(r remote.Reader, id catalog.ID) (t Topic, err error) {
	err = remote.Confirm(func() error { return r.GetJSON(buckets.TopicObject(id), 256<<10, &t) })
	if err == nil && (t.ID != id || t.Partitions < 1) {
		err = fmt.Errorf("%s: %w", buckets.TopicObject(id), remote.ErrCorrupt)
	}
	return t, err
}

func (s *Service) descriptionOf(at led) *Topic {
	t := TopicOf(at.topic, at.policy.Topic)
	t.Claim = at.policy.claim
	_, t.Schemas = at.image.Topic(catalog.SchemasTopic)
	return t
}

func (s *Service) isDescribed(at led) bool {
	var previous *Topic
	s.lock.Do(func() { previous, _ = s.described.Get(at.topic.ID) })
	return reflect.DeepEqual(previous, s.descriptionOf(at))
}

func (s *Service) describe(at led) error {
	t := s.descriptionOf(at)
	dated := *t
	dated.Backup = s.buckets.Backup.Backups(at.image).Begun
	err := s.client.PutJSON(buckets.TopicObject(t.ID), dated, false)
	if err == nil {
		s.lock.Do(func() { s.described = s.described.Set(t.ID, t) })
	}
	return err
}

// PublishedList is a partition's remote list in the bucket. It tells a restore which extents are the partition's, and
// whether a missing one has expired. It is written before the first upload and after each change, so it may lack the
// latest uploads.
type PublishedList struct {
	// Later uploads have the tag of Claim, and at least the epoch LeaderEpoch.
	Claim       buckets.Claim `json:"claim"`
	LeaderEpoch int32         `json:"leaderEpoch"`
	LogStart    int64         `json:"logStart"`
	// Closed means that tiering is off, so there are no later uploads.
	Closed bool `json:"closed,omitempty"`
	// Extents is an encoded remote.List, or empty.
	Extents []byte `json:"extents,omitempty"`
	// Writes counts the lists under Claim since feature level 10, including this one; see listPosition.
	Writes int64 `json:"writes,omitempty"`
}

// listVersion changes whenever a partition's list has to be published. The zero value has nothing to publish.
type listVersion struct {
	list     *remote.List
	logStart int64
	closed   bool
	claim    buckets.Claim
}

func listVersionOf(at led) listVersion {
	if !at.policy.Tiering.Enabled && at.view.Remote == nil {
		return listVersion{closed: true, claim: at.policy.claim}
	}
	return listVersion{list: at.view.Remote, logStart: at.view.LogStart, claim: at.policy.claim}
}

func (w *worker) publish(at led) error {
	version := listVersionOf(at)
	p := PublishedList{Claim: version.claim, LeaderEpoch: at.LeaderEpoch, LogStart: at.view.LogStart, Closed: version.closed}
	if version.list != nil {
		p.Extents = version.list.Encode(nil)
	}
	if err := w.findPosition(at); err != nil {
		return err
	}
	p.Writes = w.position.writes + 1
	err := w.client.PutJSON(buckets.ListGeneration(at.ID, p.Claim, p.Writes/writesPerList), p, false)
	if err == nil {
		w.published, w.position.writes = version, p.Writes
	}
	return err
}
