package tiering

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/partition"
)

const (
	// listPatience, with three rounds of the scheduler, is how long a claim waits for the next list.
	listPatience = 30 * time.Second
	listPoll     = 500 * time.Millisecond
	// maxNamed limits the partitions that an error names.
	maxNamed = 5
)

// awaitLists waits until the bucket has a list of every tiered partition under the current claim. Without one, a
// restore cannot tell the partition's uploads from those of a copy of the cluster, and needs --accept-loss.
func (s *Service) awaitLists() error {
	image, err := s.broker.Latest()
	if err != nil || s.bucket == nil {
		return err
	}
	claim, patience := s.bucket.Claim(image), listPatience+3*s.buckets.Interval()
	awaited, progressAt := tieredPartitions(image), s.now()
	for {
		before := len(awaited)
		if awaited, err = s.withoutList(awaited, claim); err != nil || len(awaited) == 0 {
			return err
		}
		if len(awaited) < before {
			progressAt = s.now()
		}
		if s.now().Sub(progressAt) >= patience {
			return unfinishedClaim(image, awaited)
		}
		if !s.client.Tasks.Sleep(listPoll) {
			return tasks.ErrStopped
		}
	}
}

// tieredPartitions returns the partitions whose leaders publish a list.
func tieredPartitions(image *catalog.Image) (ids []partition.ID) {
	for _, t := range image.Topics.All {
		if !buckets.IsTiered(t) || isRestoring(image, t.ID) {
			continue
		}
		for index := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.ID, Index: int32(index)})
		}
	}
	return ids
}

// withoutList returns those of some partitions that are still tiered, and have no list under a claim.
func (s *Service) withoutList(ids []partition.ID, claim buckets.Claim) ([]partition.ID, error) {
	image := s.broker.Store.Catalog()
	ids = slices.DeleteFunc(ids, func(id partition.ID) bool {
		t, exists := image.TopicByID(id.Topic)
		return !exists || !buckets.IsTiered(t)
	})
	exists := make([]bool, len(ids))
	err := s.client.Tasks.Each("tiering.await-lists", len(ids), maxWorkers, func(i int) (err error) {
		exists[i], err = s.client.Exists(buckets.ListObject(ids[i], claim))
		return err
	})
	var missing []partition.ID
	for i, id := range ids {
		if !exists[i] {
			missing = append(missing, id)
		}
	}
	return missing, err
}

func unfinishedClaim(image *catalog.Image, ids []partition.ID) error {
	var names []string
	for _, id := range ids[:min(len(ids), maxNamed)] {
		names = append(names, core.PartitionName(image, catalog.PartitionID{Topic: id.Topic, Index: id.Index}))
	}
	if len(ids) > maxNamed {
		names = append(names, fmt.Sprintf("and %d more", len(ids)-maxNamed))
	}
	return adminapi.Errorf(wire.ErrRequestTimedOut, "the bucket belongs to this cluster, but it lacks the new list of "+
		"uploads of %s, so a restore may need --accept-loss: repair what `millrace cluster health` and "+
		"`millrace remote status` report, and repeat `millrace remote claim`",
		strings.Join(names, ", "))
}
