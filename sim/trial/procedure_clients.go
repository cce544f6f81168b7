package trial

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// reportedFor is less than the 10 seconds that a broker's report of its clients covers, to allow for the clocks' drift.
const reportedFor = 8 * time.Second

// sentCounts is the part of adminapi.ClientCounts that a client knows.
type sentCounts struct {
	Connects, Produces, Errors int64
	adminapi.RecordCounts
}

// countClients lets several clients send over connections that come and go, and compares the broker's report with what
// each has sent (O17). Each attempt has new client IDs, so failed ones do not matter.
func countClients(r *round) {
	r.createTopic(r.name, 1, "compression.type", "producer")
	attempts := 0
	r.atLeader("send and compare the usage", func(addr string) error {
		attempts++
		b, began := r.brokerAt(addr), r.t.world.Now()
		running := b.running
		ids := make([]string, r.d.Between(1, 3))
		want := map[string]sentCounts{}
		for i := range ids {
			name := fmt.Sprint("usage-", attempts, "-", i)
			ids[i] = r.name + "-" + name
			sent, err := sendBriefly(r, r.site().client(name), addr)
			if err != nil {
				return err
			}
			want[ids[i]] = sent
		}
		report, err := adminapi.CallClients.Invoke(adminTransport(r.c, addr), &adminapi.ClientsRequest{})
		if err != nil {
			return err
		}
		if b.running != running || r.t.world.Now()-began > reportedFor {
			return errors.New("the broker has restarted, or the report no longer covers the requests")
		}
		for _, id := range ids {
			if err := compareUsage(report, id, r.name, want[id]); err != nil {
				return err
			}
		}
		return nil
	})
}

// sendBriefly sends valid and corrupt batches, and closes the connection after some of them and at the end.
func sendBriefly(r *round, c *client.Client, addr string) (sent sentCounts, err error) {
	defer c.Close()
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	for i := range r.d.Between(2, 5) {
		if i == 0 || r.d.Below(2) == 0 {
			c.Close()
			sent.Connects++
		}
		records := r.records(int(r.d.Between(1, 5)))
		q, err := r.produceRequest(h, records)
		if err != nil {
			return sent, err
		}
		encoded := q.TopicData[0].PartitionData[0].Records
		if r.d.Below(4) == 0 {
			encoded[len(encoded)-1] ^= 1
		}
		response, err := c.Do(addr, q)
		if err != nil {
			return sent, err
		}
		sent.Produces++
		if response.(*wire.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode != wire.ErrNone {
			sent.Errors++
			continue
		}
		sent.Add(&adminapi.RecordCounts{Batches: 1, ProducedBytes: int64(len(encoded)), ProducedRecords: int64(len(records))})
	}
	return sent, nil
}

func compareUsage(report *adminapi.ClientsReport, id, topic string, want sentCounts) error {
	var got sentCounts
	var ofTopic adminapi.RecordCounts
	for _, u := range report.Clients {
		if u.ClientID != id {
			continue
		}
		got = sentCounts{u.Connects, u.Produces, u.Errors, u.RecordCounts}
		for _, t := range u.Topics {
			if t.Topic == topic {
				ofTopic = t.RecordCounts
			}
		}
	}
	// After a fault, the client silently replaces a connection.
	if got.Connects > want.Connects && got.Connects <= want.Produces {
		want.Connects = got.Connects
	}
	if err := mustEqual("the usage of "+id, got, want); err != nil {
		return err
	}
	return mustEqual("the topic's usage by "+id, ofTopic, want.RecordCounts)
}
