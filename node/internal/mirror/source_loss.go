package mirror

import (
	"errors"
	"math"
	"slices"
	"time"

	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

const lostDataText = "the source lacks mirrored topics or records, and may have lost its data"

// sourceIntact reports whether what the source lacks was removed on purpose. A cluster may come back under its old id with
// empty disks, or with an older copy of them. It reads the ends of all partitions, so it is for rounds that remove something.
func (s *syncer) sourceIntact(at *source.Cluster) (bool, error) {
	if s.previews {
		return true, nil
	}
	if !s.hasTopics(at) {
		return false, nil
	}
	image, here := s.broker.Store.Catalog(), s.gatherConfirmed()
	topics := activeTopics(image, s.link.Name)
	var partitions []source.Partition
	var copied []int64
	logs, leaderless := s.inspect(topics, ""), false
	for _, t := range topics {
		x := image.Importing(t.ID)
		for _, status := range here.topic(t).Partitions {
			log := logs[partition.ID{Topic: t.ID, Index: status.Partition}]
			switch p, err := locate(at, t, x, status.Partition); {
			case log == nil || !log.Import.Matched || log.Import.Number != x.Number: // a failback or a resume accepts the loss
			case status.ReasonCode == codeTruncated: // it may have grown again
				return false, nil
			case err == nil && !status.Matched && !status.Paused:
				return false, errors.New(unconfirmedText)
			case err == nil:
				partitions, copied = append(partitions, p), append(copied, log.End)
			case errors.Is(err, source.ErrNoLeader):
				leaderless = true
			}
		}
	}
	if leaderless && len(partitions) == 0 { // it is starting; a single offline partition must not delay a revocation
		return false, source.ErrNoLeader
	}
	ends, err := s.client.Offsets(source.Latest, partitions...)
	return err == nil && slices.EqualFunc(ends, copied, func(end, copied int64) bool { return end >= copied }), err
}

// hasTopics reports whether the source has all mirrored topics, or one that was copied no later than one that is gone.
func (s *syncer) hasTopics(at *source.Cluster) bool {
	var oldestKept, newestGone uint64 = math.MaxUint64, 0
	for t, x := range topicsOf(s.broker.Store.Catalog(), s.link.Name) {
		switch there := at.Topic(t.Name); {
		case !x.Active:
		case there.Err == nil && !recreated(x, there):
			oldestKept = min(oldestKept, uint64(x.Owner.Since))
		default:
			newestGone = max(newestGone, uint64(x.Owner.Since)+uint64(time.Second.Milliseconds()))
		}
	}
	return newestGone == 0 || oldestKept <= newestGone
}

// noteRestoredSource advises a resume if another cluster at the source's address has records in the very topics that were copied.
func (s *syncer) noteRestoredSource(failure error) {
	if _, other := errors.AsType[source.OtherClusterError](failure); !other {
		return
	}
	client := s.anyCluster(s.link.Source)
	defer client.Close()
	at, err := client.Metadata(nil)
	if err != nil {
		return
	}
	var partitions []source.Partition
	for t, x := range topicsOf(s.broker.Store.Catalog(), s.link.Name) {
		if there := at.Topic(t.Name); x.Active && there.ID != [16]byte{} && there.ID == x.Source {
			partitions = append(partitions, there.Partitions...)
		}
	}
	ends, _ := client.Offsets(source.Latest, partitions...) // without them there is no advice
	if slices.ContainsFunc(ends, func(end int64) bool { return end > 0 }) {
		s.notef("that cluster seems to be restored from the source: see `millrace mirror resume %s --dry-run`", s.link.Name)
	}
}

// anyCluster returns a client that accepts whichever cluster is at an address.
func (s *Service) anyCluster(a source.Address) *source.Client {
	a.ClusterID = ""
	return s.client(s.tasks.Tasks(), a)
}
