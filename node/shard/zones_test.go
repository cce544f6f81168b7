package shard

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/catalog"
	"millrace/node/host/machine"
	"millrace/node/internal/zones"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

func TestMessagesAreCountedByCauseAndPath(t *testing.T) {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(wait)
	image := &catalog.Image{}
	image.Brokers = image.Brokers.Set(2, &catalog.Broker{Node: 2, Rack: "b"})
	meter := zones.NewMeter(h.Tasks, "a", func() *catalog.Image { return image })

	id := partition.ID{Topic: [16]byte{1}}
	data := entry.Begin(nil, 0)
	data = (&entry.Record{Kind: entry.KindBatch, Partition: id, Bytes: 1000}).AppendTo(data)
	data = (&entry.Record{Kind: entry.KindCopy, Partition: id, Bytes: 500}).AppendTo(data)
	entry.End(data, 2)
	app := &raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: []*raftpb.Entry{{}, {Data: data}}}
	CountSent(meter, 2, app)
	CountRelayed(meter, 2, app)
	CountSent(meter, 2, &raftpb.Message{Type: raftpb.MsgSnap.Enum(), Snapshot: &raftpb.Snapshot{Data: make([]byte, 30)}})
	CountSent(meter, 2, &raftpb.Message{Type: raftpb.MsgReadIndex.Enum(), Entries: app.Entries})

	copySize := int64(len(data) - entry.HeaderSize - entry.BatchSize)
	var want zones.Bytes
	want[zones.Replication][zones.CrossZone], want[zones.Replication][zones.Bucket] = 1000+2*entry.BatchSize, 1000
	want[zones.Repair][zones.CrossZone], want[zones.Repair][zones.Bucket] = 500+2*copySize+30, 500
	if got := meter.Read()[0].Bytes; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := testing.AllocsPerRun(100, func() { CountSent(meter, 2, app) }); got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}
