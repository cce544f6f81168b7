package clusteradmin

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// describeLogDirs returns the sizes of the partitions in the data directory.
//
// Versions: 4 adds the size of the file system, 5 whether the directory is cordoned, which it never is.
func (s *Service) describeLogDirs(c *core.Request, q *wire.DescribeLogDirsRequest) wire.Message {
	b := s.broker
	a := wire.NewDescribeLogDirsResponse()
	if isAdminCall(q.MillraceExplain) { // each call declares its own permissions
		response, err := c.ServeAdmin(q.MillraceExplain)
		a.MillraceExplained, a.ErrorCode = response, wire.ErrorCode(core.OutcomeOf(err).Code)
		return a
	}
	if a.ErrorCode = c.Authorize(core.OnCluster(access.Describe)); a.ErrorCode != wire.ErrNone {
		return a
	}
	r := wire.NewDescribeLogDirsResponseResult()
	r.LogDir = b.Config.DataDir
	r.TotalBytes, r.UsableBytes = -1, -1
	c.Blocked(func() {
		if usage, err := b.Store.DiskUsage(); err == nil {
			r.TotalBytes, r.UsableBytes = usage.Total, usage.Free
		}
	})
	image := b.Store.Catalog()
	if q.Topics == nil {
		for _, t := range image.Topics.All {
			all := make([]int32, len(t.Partitions))
			for i := range all {
				all[i] = int32(i)
			}
			r.Topics = append(r.Topics, s.partitionSizes(t, all))
		}
	}
	for i := range q.Topics {
		if t, ok := image.Topic(q.Topics[i].Topic); ok {
			if sizes := s.partitionSizes(t, q.Topics[i].Partitions); len(sizes.Partitions) > 0 {
				r.Topics = append(r.Topics, sizes)
			}
		}
	}
	a.Results = append(a.Results, r)
	a.MillraceExplained, a.ErrorCode = s.explain(c, q)
	return a
}

// partitionSizes returns the sizes of the given partitions that have a local replica.
func (s *Service) partitionSizes(t *catalog.Topic, indexes []int32) wire.DescribeLogDirsResponseTopic {
	sizes := wire.DescribeLogDirsResponseTopic{Name: t.Name}
	indexes = slices.Compact(slices.Sorted(slices.Values(indexes)))
	for _, index := range indexes {
		if at, code := s.broker.Cluster.Follow(t.ID, index); code == wire.ErrNone {
			sizes.Partitions = append(sizes.Partitions, wire.DescribeLogDirsResponsePartition{
				PartitionIndex: index, PartitionSize: at.Log.View().Bytes,
			})
		}
	}
	return sizes
}
