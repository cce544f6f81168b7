package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/catalog"
	"millrace/node/internal/zones"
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
		for rec, size := range entryData(e.GetData()).records {
			cause := zones.Replication
			if rec.kind == kindCopy || rec.kind == kindPrepare || rec.kind == kindState {
				cause = zones.Repair
			}
			meter.Add(rec.partition.Topic, cause, descriptors, int64(size))
			if rec.hasPayload() {
				meter.Add(rec.partition.Topic, cause, payloads, int64(rec.bytes))
			}
		}
	}
}
