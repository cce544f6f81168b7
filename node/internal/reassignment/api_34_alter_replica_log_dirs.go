package reassignment

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// alterReplicaLogDirs moves replicas between log directories (KIP-113). A broker has only one, so nothing ever moves.
func (s *Service) alterReplicaLogDirs(c *core.Request, q *wire.AlterReplicaLogDirsRequest) wire.Message {
	a, image := wire.NewAlterReplicaLogDirsResponse(), s.broker.Store.Catalog()
	denied := c.Authorize(core.OnCluster(access.Alter))
	codes, order := map[directoryMove]wire.ErrorCode{}, []directoryMove(nil)
	for _, d := range q.Dirs {
		for _, t := range d.Topics {
			for _, index := range t.Partitions {
				code := denied
				if code == wire.ErrNone {
					code = s.moveDirectory(image, d.Path, t.Name, index)
				}
				m := directoryMove{t.Name, index}
				if _, again := codes[m]; !again {
					order = append(order, m)
				}
				codes[m] = code // that of the last directory, as in Kafka
			}
		}
	}
	slices.SortFunc(order, directoryMove.compare)
	for _, m := range order {
		if last := len(a.Results) - 1; last < 0 || a.Results[last].TopicName != m.topic {
			a.Results = append(a.Results, wire.AlterReplicaLogDirsResponseAlterReplicaLogDirTopicResult{TopicName: m.topic})
		}
		r := &a.Results[len(a.Results)-1]
		r.Partitions = append(r.Partitions, wire.AlterReplicaLogDirsResponseAlterReplicaLogDirPartitionResult{PartitionIndex: m.index, ErrorCode: codes[m]})
	}
	return a
}

// directoryMove is a partition whose replica is to move to another directory.
type directoryMove struct {
	topic string
	index int32
}

func (m directoryMove) compare(o directoryMove) int {
	return cmp.Or(cmp.Compare(m.topic, o.topic), cmp.Compare(m.index, o.index))
}

// moveDirectory succeeds if the path is the data directory and the replica is in it.
func (s *Service) moveDirectory(image *catalog.Image, path, name string, index int32) wire.ErrorCode {
	if path != s.broker.Config.DataDir {
		return wire.ErrLogDirNotFound
	}
	t, ok := image.Topic(name)
	if !ok || index < 0 || int(index) >= len(t.Partitions) {
		return wire.ErrUnknownTopicOrPartition
	}
	if _, code := s.broker.Cluster.Follow(t.ID, index); code != wire.ErrNone {
		return wire.ErrReplicaNotAvailable
	}
	return wire.ErrNone
}
