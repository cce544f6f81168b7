package namespaces

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
)

// Size is what the brokers' disks hold of a topic or a namespace, with replicas.
type Size struct {
	Bytes int64
	// Incomplete is set if some partition has no reliable report, and none from earlier surveys. Bytes may be too low.
	Incomplete bool
}

func (s Size) plus(other Size) Size {
	return Size{s.Bytes + other.Bytes, s.Incomplete || other.Incomplete}
}

// Sizes is the immutable result of a survey. Its maps are read by key only.
type Sizes struct {
	// Topics has each stored topic, also the deleted ones that can be restored.
	Topics map[catalog.ID]Size
	// Namespaces has the sums of those, by prefix.
	Namespaces map[string]Size
	// Holders keep parts of the topics beyond their retention, on the brokers that have responded.
	Holders adminapi.Holders

	// image is the metadata at began, which is when the survey started. The controller's next one is due at next.
	image       *catalog.Image
	began, next host.Instant
	// partitions has the sizes of each topic's partitions, with replicas, or unknownSize.
	partitions map[catalog.ID][]int64
}

const unknownSize = -1

// Sizes returns a survey that began at most maxAge before the call, and with the current namespaces. It may block
// for a few seconds. Any broker can survey, also without a controller.
func (s *Service) Sizes(maxAge time.Duration) (sizes *Sizes) {
	b := s.broker
	oldest := b.Host.Clock.Now().Add(-maxAge)
	s.surveying.Do(func() {
		image := b.Store.Catalog()
		sizes = s.surveyed.Load()
		if sizes != nil && sizes.began >= oldest && sizes.image.Namespaces == image.Namespaces {
			return
		}
		began := b.Host.Clock.Now()
		if sizes != nil && began.Sub(sizes.began) > 2*measureEvery { // this broker has not followed the sizes since
			sizes = nil
		}
		holders := s.holds.Survey(image)
		sizes = measure(image, s.loads(image), s.leaderOf, sizes)
		sizes.Holders = holders()
		sizes.began, sizes.next = began, nextSurvey(image, began)
		s.surveyed.Store(sizes)
	})
	return sizes
}

// leaderOf returns the leader of a partition, or -1.
func (s *Service) leaderOf(t *catalog.Topic, index int) int32 {
	node, _, _, _ := s.broker.Store.PartitionLeader(t, index)
	return node
}

// replicaSize is one broker's report on a partition.
type replicaSize struct {
	node  int32
	bytes int64
}

// measure adds up the brokers' reports. A partition without a reliable one is at least as large as in the previous
// survey, which may be nil.
func measure(
	image *catalog.Image, loads []balance.Load, leaderOf func(*catalog.Topic, int) int32, previous *Sizes,
) *Sizes {
	topics := image.Topics.Len() + image.Deleted.Len()
	sizes := &Sizes{
		Topics: make(map[catalog.ID]Size, topics), Namespaces: make(map[string]Size, image.Namespaces.Len()),
		image: image, partitions: make(map[catalog.ID][]int64, topics),
	}
	reports := reportsOf(image, loads)
	for t := range image.StoredTopics {
		var before []int64
		if previous != nil {
			before = previous.partitions[t.ID]
		}
		var size Size
		partitions, reported := make([]int64, len(t.Partitions)), reports[t.ID]
		for i, p := range t.Partitions {
			var bytes int64
			var reliable bool
			if reported != nil && len(reported[i]) > 0 {
				bytes, reliable = partitionSize(len(p.Replicas), reported[i], leaderOf(t, i))
			}
			reliable = reliable || p.Unborn
			if !reliable && i < len(before) && before[i] != unknownSize {
				bytes, reliable = max(bytes, before[i]), true
			}
			partitions[i] = unknownSize
			if reliable {
				partitions[i] = bytes
			}
			size = size.plus(Size{bytes, !reliable})
		}
		sizes.Topics[t.ID], sizes.partitions[t.ID] = size, partitions
		if n := image.NamespaceOf(t.Name); n != nil {
			sizes.Namespaces[n.Prefix] = sizes.Namespaces[n.Prefix].plus(size)
		}
	}
	return sizes
}

// reportsOf sorts the reports by topic and partition. It leaves out the extra copies of reassignments.
func reportsOf(image *catalog.Image, loads []balance.Load) map[catalog.ID][][]replicaSize {
	reports := map[catalog.ID][][]replicaSize{}
	for _, l := range loads {
		for _, held := range l.Topics {
			t, stored := image.StoredTopic(held.Topic)
			if !stored {
				continue
			}
			if reports[t.ID] == nil {
				reports[t.ID] = make([][]replicaSize, len(t.Partitions))
			}
			of := reports[t.ID]
			for _, p := range held.Partitions {
				if p.Index >= 0 && int(p.Index) < len(of) && slices.Contains(t.Partitions[p.Index].Replicas, l.Node) {
					of[p.Index] = append(of[p.Index], replicaSize{l.Node, p.Bytes})
				}
			}
		}
	}
	return reports
}

// partitionSize returns the size of all replicas of a partition, and sorts the reports. A replica that is down or
// behind counts like the median, which it will reach; otherwise every failure would enlarge the budget. The size is
// reliable if the leader has reported, because replicas that have just started have not applied their logs.
func partitionSize(replicas int, reported []replicaSize, leader int32) (total int64, reliable bool) {
	slices.SortFunc(reported, func(a, b replicaSize) int { return cmp.Compare(a.bytes, b.bytes) })
	reference := reported[len(reported)/2].bytes
	total = int64(replicas-len(reported)) * reference
	for _, r := range reported {
		total += max(r.bytes, reference)
		reliable = reliable || r.node == leader
	}
	return total, reliable
}
