package storetest

import (
	"fmt"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
)

// Values reads all records of a partition, with their offsets checked.
func Values(s *store.Set, topic *catalog.Topic, index int32) ([]string, error) {
	at, code := s.Lookup(topic.ID, index)
	if code != wire.ErrNone {
		return nil, fmt.Errorf("lookup: got error %d, want none", code)
	}
	view := at.Log.View()
	var out []string
	for next := view.LogStart; next < view.End; {
		r, err := at.Log.Read(next, 64<<10, true)
		if err != nil {
			return out, err
		}
		b, err := partitiontest.Bytes(r)
		r.Release()
		if err != nil {
			return out, err
		}
		for len(b) > 0 {
			h, err := batch.Parse(b)
			if err != nil {
				return out, err
			}
			if err := batch.CheckCRC(b[:h.Size()]); err != nil {
				return out, err
			}
			records, err := batch.Read(b[:h.Size()], nil, 1<<20)
			if err != nil {
				return out, err
			}
			var record batch.Record
			for records.Next(&record) {
				if record.Offset >= view.LogStart {
					out = append(out, string(record.Value))
				}
			}
			if h.BaseOffset > next {
				return out, fmt.Errorf("offset %d is followed by %d", next, h.BaseOffset)
			}
			next = h.LastOffset() + 1
			b = b[h.Size():]
		}
	}
	return out, nil
}

// shardOf returns the local replica of the shard that owns a partition.
func shardOf(s *store.Set, id partition.ID) (*shard.Shard, bool) {
	_, p, ok := s.Catalog().Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index})
	if !ok {
		return nil, false
	}
	return s.Moves.Shards.Load().Get(ordered.Int(p.Shard))
}
