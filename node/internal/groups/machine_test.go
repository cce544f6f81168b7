package groups

import (
	"testing"

	"millrace/node/group"
	"millrace/partition/batch"
)

// TestGroupMachineFollowsTransactions applies offsets of plain batches, of transactions, and the markers.
func TestGroupMachineFollowsTransactions(t *testing.T) {
	c := group.New(group.DefaultConfig(), nil)
	c.Elect(group.Now{})
	r := &group.OffsetCommitRequest{GroupID: "g", Generation: -1, Retention: -1, Topics: []group.CommitTopic{{Topic: "t"}}}
	for i := range int32(5) {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, group.CommitPartition{Partition: i, Offset: int64(100 + i)})
	}
	records := c.Step(group.Now{}, group.Input{Tag: 1, Request: r}).Appends[0].Records

	m := &groupMachine{Coordinator: group.New(group.DefaultConfig(), nil)}
	offset := int64(0)
	apply := func(producer int64, attributes int16, key, value []byte) {
		t.Helper()
		h := &batch.Header{BaseOffset: offset, ProducerID: producer, Attributes: attributes}
		if err := m.Apply(h, &batch.Record{Offset: offset, Key: key, Value: value}); err != nil {
			t.Fatal(err)
		}
		offset++
	}
	const marker = batch.TransactionalBit | batch.ControlBit
	for i, producer := range []int64{batch.NoProducer, batch.NoProducer, 7, 8, 9} {
		attributes := int16(0)
		if producer != batch.NoProducer {
			attributes = batch.TransactionalBit
		}
		apply(producer, attributes, records[i].Key, records[i].Value)
	}
	apply(7, marker, []byte{0, 0, 0, 1}, make([]byte, 6)) // commit
	apply(8, marker, []byte{0, 0, 0, 0}, make([]byte, 6)) // abort
	m.Coordinator.Elect(group.Now{})
	out := m.Coordinator.Step(group.Now{}, group.Input{Tag: 1, Request: &group.OffsetFetchRequest{GroupID: "g", All: true}})
	var committed []int32
	for _, topic := range out.Replies[0].Response.(*group.OffsetFetchResponse).Topics {
		for _, p := range topic.Partitions {
			committed = append(committed, p.Partition)
		}
	}
	if len(committed) != 3 || committed[2] != 2 {
		t.Errorf("the offsets of partitions %v are committed, want 0 and 1, and 2 of the committed transaction", committed)
	}
}
