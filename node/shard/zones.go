package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/catalog"
	"millrace/node/internal/zones"
	"millrace/node/shard/internal/entry"
)

// CountSent counts a message that the link to a node has accepted, with its payloads.
func CountSent(meter *zones.Meter, node int32, m *raftpb.Message) {
	if meter != nil && (len(m.GetEntries()) > 0 || m.GetSnapshot() != nil) {
		link := meter.PathToBroker(node)
		count(meter, m, link, link)
	}
}

// CountRelayed counts an append that the link to a node has accepted, and whose payloads went through the bucket.
func CountRelayed(meter *zones.Meter, node int32, m *raftpb.Message) {
	if meter != nil {
		count(meter, m, meter.PathToBroker(node), zones.Bucket)
	}
}

// count attributes each descriptor of a message, and its part of the payload, to its topic.
func count(meter *zones.Meter, m *raftpb.Message, descriptors, payloads zones.Path) {
	meter.Add(catalog.ID{}, zones.Repair, descriptors, int64(len(m.GetSnapshot().GetData())))
	if m.GetType() != raftpb.MsgApp {
		return
	}
	for _, e := range m.GetEntries() {
		if e.GetType() != raftpb.EntryNormal { // a membership change
			continue
		}
		for rec, size := range entry.Data(e.GetData()).Records {
			cause := zones.Replication
			if rec.Kind == entry.KindCopy || rec.Kind == entry.KindPrepare || rec.Kind == entry.KindState {
				cause = zones.Repair
			}
			meter.Add(rec.Partition.Topic, cause, descriptors, int64(size))
			if rec.HasPayload() {
				meter.Add(rec.Partition.Topic, cause, payloads, int64(rec.Bytes))
			}
		}
	}
}
