package simtest_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
)

// TestWaitingIsNotWork sends requests that wait for the disk, the catalog's leader and coordinators, under a request quota that
// allows a millisecond of work in ten seconds. Work takes next to no time in the simulator, so a throttle means that a wait was charged.
func TestWaitingIsNotWork(t *testing.T) {
	x := newSimBrokers(1, 10*time.Minute, 3, node.Config{Lanes: 1, Properties: map[string]string{
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}})
	err := x.drive(time.Minute, func() error {
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		quota := &wire.AlterClientQuotasRequest{Entries: []wire.AlterClientQuotasRequestEntryData{{
			Entity: []wire.AlterClientQuotasRequestEntityData{{EntityType: "client-id"}},
			Ops:    []wire.AlterClientQuotasRequestOpData{{Key: "request_percentage", Value: 0.01}}}}}
		requests, err := waitingRequests(x.c.Topic("t").ID)
		if err != nil {
			return err
		}
		for _, q := range append([]wire.Message{quota}, requests...) {
			for _, at := range x.listens {
				for range 3 {
					a, err := x.c.Do(at, q)
					if err != nil {
						return fmt.Errorf("%T: %w", q, err)
					}
					if ms := reflect.ValueOf(a).Elem().FieldByName("ThrottleTimeMs"); ms.IsValid() && ms.Int() != 0 {
						t.Errorf("%T at %s is throttled for %d ms, want 0", q, at, ms.Int())
					}
				}
			}
			x.h.Clock.Sleep(15 * time.Second) // the next API starts with a full quota
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func waitingRequests(topic wire.UUID) ([]wire.Message, error) {
	records, err := batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: 5, Attributes: batch.TransactionalBit},
		[]batch.Record{{Value: []byte("v")}}, nil)
	return []wire.Message{
		&wire.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}},
		&wire.FindCoordinatorRequest{CoordinatorKeys: []string{"tx"}, KeyType: 1},
		&wire.InitProducerIdRequest{TransactionalId: new("tx"), TransactionTimeoutMs: 60_000, ProducerId: -1, ProducerEpoch: -1},
		&wire.ProduceRequest{TransactionalId: new("tx"), Acks: -1, TimeoutMs: 5000, TopicData: []wire.ProduceRequestTopicProduceData{{
			Name: "t", TopicId: topic, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: records}}}}},
		&wire.TxnOffsetCommitRequest{TransactionalId: "tx", GroupId: "g", GenerationIdOrMemberEpoch: -1, Topics: []wire.TxnOffsetCommitRequestTopic{{
			Name: "t", TopicId: topic, Partitions: []wire.TxnOffsetCommitRequestPartition{{}}}}},
		&wire.OffsetFetchRequest{Groups: []wire.OffsetFetchRequestGroup{{GroupId: "g", MemberEpoch: -1}}},
		&wire.CreateTopicsRequest{TimeoutMs: 5000, Topics: []wire.CreateTopicsRequestCreatableTopic{{Name: "u", NumPartitions: 1, ReplicationFactor: 3}}},
		&wire.CreatePartitionsRequest{TimeoutMs: 5000, Topics: []wire.CreatePartitionsRequestTopic{{Name: "u", Count: 2}}},
		&wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: 2, ResourceName: "u",
			Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: "retention.ms", Value: new("100000")}}}}},
		&wire.DescribeLogDirsRequest{MillraceExplain: []byte{adminapi.AskBalance}},
		&wire.ListPartitionReassignmentsRequest{TimeoutMs: 5000},
		&wire.ElectLeadersRequest{TimeoutMs: 5000},
		&wire.MetadataRequest{AllowAutoTopicCreation: true, Topics: []wire.MetadataRequestTopic{{Name: new("auto")}}},
		&wire.DeleteTopicsRequest{TimeoutMs: 5000, Topics: []wire.DeleteTopicsRequestDeleteTopicState{{Name: new("u")}}},
	}, err
}
