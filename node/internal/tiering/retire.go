package tiering

import (
	"strings"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/partition/remote"
)

// maxRetired is about how many uploads one decision names.
const maxRetired = 5000

// retireForever is the task that records in the bucket what the replicated state has decided to delete.
func (s *Service) retireForever() {
	for last := s.now(); s.client.Tasks.Sleep(s.buckets.Interval()); {
		image := s.broker.Store.Catalog()
		if s.bucket.Status().Err != nil || buckets.Restoring(image) {
			continue
		}
		if s.broker.IsController() {
			s.buckets.Warn(s.retireTopics(image))
		}
		if s.now().Sub(last) >= min(s.buckets.DeletionInterval(), 300*s.buckets.Interval()) {
			s.buckets.Warn(s.retireUploads(image))
			last = s.now()
		}
	}
}

// retired returns the decisions for about limit uploads in the ledgers of the led partitions, and those partitions.
func (s *Service) retired(image *catalog.Image, limit int) (_ []buckets.Decision, partitions []led) {
	expired, abandoned := buckets.Decision{Reason: buckets.Expired}, buckets.Decision{Reason: buckets.Abandoned}
	replaced, count := buckets.Decision{Reason: buckets.Expired, Replaced: true}, 0
	s.eachLed(image, func(at led) {
		g := at.view.Ledger
		if g == nil || len(g.Retired) == 0 || count >= limit {
			return
		}
		// After a recovery with a loss, the abandoned shard may have retired what the recovered one lists.
		if at.topic.Partitions[at.ID.Index].Shard != at.Shard.ID() {
			return
		}
		partitions = append(partitions, at)
		count += len(g.Retired)
		for _, r := range g.Retired {
			switch prefix := r.Prefix(at.ID.RemoteDir()); {
			case r.Listed && covers(at.view.Remote, r.Start):
				replaced.Prefixes = append(replaced.Prefixes, prefix)
			case r.Listed:
				expired.Prefixes = append(expired.Prefixes, prefix)
			case !image.HasDocument(catalog.RemoteHold): // otherwise a lost entry may have listed it, so it becomes an orphan
				abandoned.Prefixes = append(abandoned.Prefixes, prefix)
			}
		}
	})
	return []buckets.Decision{expired, replaced, abandoned}, partitions
}

// covers reports whether the extents of a list have an offset.
func covers(list *remote.List, offset int64) bool {
	return offset < list.End() && offset >= list.Extents[0].Start
}

// retireUploads empties the ledgers of the led partitions. The decisions are written first: after a crash in between,
// they are only written again.
func (s *Service) retireUploads(image *catalog.Image) error {
	decisions, partitions := s.retired(image, maxRetired)
	for _, d := range decisions {
		if len(d.Prefixes) == 0 {
			continue
		}
		if err := s.bucket.Decide(image, d); err != nil {
			return err
		}
	}
	return s.client.Tasks.Each("tiering.record-deletions", len(partitions), 16, func(i int) error {
		retired := partitions[i].view.Ledger.Retired
		drop := remote.Change{Kind: remote.Drop, Extent: remote.Extent{Upload: retired[len(retired)-1].Upload}}
		_ = s.change(partitions[i], drop) // after a failure, this leader or the next one decides again
		return nil
	})
}

// retireTopics decides the deletion of the objects of purged topics.
func (s *Service) retireTopics(image *catalog.Image) (err error) {
	image.Documents.From(catalog.RemotePurged, func(key ordered.String, d *catalog.Document) bool {
		text, ok := strings.CutPrefix(string(key), catalog.RemotePurged)
		if !ok {
			return false
		}
		id, _ := catalog.ParseID(text)
		if _, restored := image.StoredTopic(id); !restored {
			err = s.retireTopic(image, id)
		}
		if err == nil {
			err = s.broker.Change(catalog.SetDocument{Key: string(key), Version: d.Version})
		}
		return err == nil
	})
	return err
}

func (s *Service) retireTopic(image *catalog.Image, id catalog.ID) error {
	if err := s.bucket.Owns(); err != nil {
		return err
	}
	// The objects stay for the grace period, during which a restore must not take the topic for a live one.
	t, err := ReadTopic(s.client, id)
	if err == nil {
		t.Purged = true
		err = s.client.PutJSON(buckets.TopicObject(id), t, false)
	} else if remote.Unreadable(err) {
		err = nil
	}
	if err != nil {
		return err
	}
	return s.bucket.Decide(image, purgeOf(id))
}

func purgeOf(id catalog.ID) buckets.Decision {
	prefixes := []string{remote.TopicDir(remote.Topics, id), remote.TopicDir(buckets.Lists, id)}
	return buckets.Decision{Reason: buckets.TopicPurged, Prefixes: prefixes}
}
