package trial

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// Each partition gets old records before the first outage. No broker misses them, so none should copy them.
const (
	oldRecords         = 24
	oldRecordBytes     = 1024
	outageSegmentBytes = 4 * oldRecordBytes
)

// startLoad writes the old records, and starts the producers.
func (x *outages) startLoad() {
	for _, p := range x.partitions {
		for range oldRecords {
			x.await(checks.P1, func() error { return x.write(x.c, p, fmt.Sprintf("%*s", oldRecordBytes, p.marker)) })
		}
	}
	for _, p := range x.partitions {
		x.startProducer(p, 300*time.Millisecond)
		if p.minInSync > 1 {
			x.startProducer(p, 5*time.Second) // its batch can stay in flight during a takeover
		}
	}
	x.sleep(time.Second)
	x.t.onSend = x.countCopies
}

func (x *outages) startProducer(p *outagePartition, timeout time.Duration) {
	name := fmt.Sprint("producer of ", p.topic, " ", timeout)
	x.writers++
	x.t.host.Tasks.Go(name, func() {
		c, d := x.connect(timeout), x.t.world.Draws(name)
		for !x.done {
			x.t.world.Note("%s: %v", name, x.write(c, p, fmt.Sprint(d.Uint64())))
			x.sleep(time.Duration(d.Between(1, 400)) * time.Millisecond)
			for x.t.world.Now() < x.idleUntil {
				x.sleep(100 * time.Millisecond)
			}
		}
		c.Close()
		x.writers--
	})
}

func (x *outages) stopLoad() {
	x.done, x.t.onSend = true, nil
	for x.writers > 0 {
		x.sleep(100 * time.Millisecond)
	}
}

// describe returns what a broker's Metadata response says about a partition.
func (p *outagePartition) describe(c *client.Client, addr string) (found wire.MetadataResponsePartition, err error) {
	q := wire.NewMetadataRequest()
	q.AllowAutoTopicCreation, q.Topics = false, []wire.MetadataRequestTopic{{Name: &p.topic}}
	err = request(c, addr, q, func(a *wire.MetadataResponse) error {
		if len(a.Topics[0].Partitions) == 0 {
			return fmt.Errorf("metadata of %s at %s: %v", p.topic, addr, a.Topics[0].ErrorCode)
		}
		found = a.Topics[0].Partitions[0]
		return nil
	})
	return found, err
}

// write sends a record with acks=all to the leader that some broker names.
func (x *outages) write(c *client.Client, p *outagePartition, value string) error {
	return x.writeAs(c, p, batch.NoProducer, batch.NoSequence, value)
}

// writeAs is write for a producer that may be idempotent.
func (x *outages) writeAs(c *client.Client, p *outagePartition, producer int64, sequence int32, value string) error {
	described, err := p.describe(c, x.anyAddr())
	if err != nil {
		return err
	}
	if described.LeaderId < 0 {
		return fmt.Errorf("%v has no leader", p)
	}
	h := batch.Header{LeaderEpoch: -1, ProducerID: producer, BaseSequence: sequence}
	if producer == batch.NoProducer {
		h.ProducerEpoch = -1
	}
	record := batch.Record{Timestamp: x.t.host.Clock.Wall().UnixMilli(), Key: p.key, Value: []byte(value)}
	encoded, err := batch.Encode(nil, h, []batch.Record{record}, x.t.coders)
	if err != nil {
		return err
	}
	q, sent := wire.NewProduceRequest(), x.t.world.Now()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{
		Name: p.topic, TopicId: p.id, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: encoded}},
	}}
	return request(c, x.brokers[described.LeaderId].addr(), q, func(a *wire.ProduceResponse) error {
		result := a.Responses[0].PartitionResponses[0]
		retried := producer != batch.NoProducer && p.values[result.BaseOffset] == value
		if result.ErrorCode == wire.ErrNone && !retried {
			x.checkAcknowledgement(p, described.LeaderId, result.BaseOffset, sent)
			p.values[result.BaseOffset], p.served = value, max(p.served, sent)
		}
		return result.ErrorCode.Err()
	})
}

// checkAcknowledgement checks that the brokers that a record can have reached were enough to acknowledge it (P4).
func (x *outages) checkAcknowledgement(p *outagePartition, leader int32, offset int64, sent time.Duration) {
	reached := filter(x.ids, func(id int32) bool {
		b := x.brokers[id]
		reachable := id == leader || !b.absent || b.since >= sent
		stuck := b.stuckSince < sent && x.t.world.Now() < b.stuckUntil
		return reachable && !stuck && (p.on(id) || slices.Contains(p.target, id))
	})
	switch {
	case p.values[offset] != "":
		x.violate(checks.P4, "%v has acknowledged two records at offset %d", p, offset)
	case len(reached) < p.minInSync:
		x.violate(checks.P4, "%v has acknowledged offset %d with copies on %v, want %d copies",
			p, offset, reached, p.minInSync)
	case slices.Equal(reached, []int32{p.stale}):
		x.violate(checks.P4, "%v has acknowledged offset %d on the stale replica %d alone", p, offset, p.stale)
	}
}

// readBack returns an error unless a partition has all its acknowledged records.
func (x *outages) readBack(p *outagePartition, check *checks.Check) error {
	missing, err := x.countMissing(p)
	if missing > 0 {
		x.violate(check, "%v lacks %d of %d acknowledged records", p, missing, len(p.values))
	}
	return err
}

// countMissing returns how many acknowledged records a consumer of a partition does not get.
func (x *outages) countMissing(p *outagePartition) (int, error) {
	missing := maps.Clone(p.values) // first, because producers may be running
	got, err := readContents(x.c, client.TopicPartition{Topic: p.topic})
	if err != nil {
		return 0, err
	}
	for _, r := range got.all {
		if missing[r.Offset] == string(r.Value) {
			delete(missing, r.Offset)
		}
	}
	return len(missing), nil
}

// countCopies counts the old records in what a node sends. No client reads them during the load.
func (x *outages) countCopies(parts []host.Part) {
	for _, part := range parts {
		sent := sim.PartBytes(part)
		for _, p := range x.partitions {
			p.copied += bytes.Count(sent, p.marker)
		}
	}
}

// checkCopied checks that each replica that has returned since the last call got at most a segment of old records (P3).
func (x *outages) checkCopied() {
	for _, p := range x.partitions {
		allowed := p.returns * outageSegmentBytes / oldRecordBytes
		if p.copied > allowed && !p.rebuilt && !x.t.exempt(checks.ExemptRescuedCopy, p.rescued) {
			x.violate(checks.P3, "%v has copied %d records that no replica had missed, want at most %d", p, p.copied, allowed)
		}
		if all(p.replicas, x.present) {
			p.copied, p.returns, p.rebuilt, p.rescued = 0, 0, false, false
		}
	}
}
