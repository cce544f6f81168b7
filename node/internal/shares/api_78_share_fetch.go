package shares

import (
	"slices"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/internal/zones"
)

// maxFetchWait limits the wait of a fetch, so that an abandoned connection is noticed.
const maxFetchWait = 5 * time.Minute

// recordLimit is the acquire mode in which MaxRecords is exact; 0 is batch_optimized.
const recordLimit = 1

// shareFetch acknowledges records and acquires others, in a share session. A fetch with acknowledgements does not wait for
// records, so that their results are not held back. Version 2 adds the acquire mode and the renewal of locks.
func (s *Service) shareFetch(c *core.Request, q *wire.ShareFetchRequest) wire.Message {
	c.Meter(zones.Consumers, "")
	r, code := s.newRequest(c, q.GroupId, q.MemberId, q.ShareSessionEpoch)
	if code != wire.ErrNone {
		return &wire.ShareFetchResponse{ErrorCode: code}
	}
	if code, why := r.choose(q.MillraceLockMs, 0, q.MillraceHolder); code != wire.ErrNone {
		return &wire.ShareFetchResponse{ErrorCode: code, ErrorMessage: &why}
	}
	f := &fetch{
		request: r, maxRecords: int64(q.MaxRecords), exact: q.ShareAcquireMode == recordLimit,
		maxBytes: min(int64(q.MaxBytes), s.broker.FetchMaxBytes, s.broker.Quotas.MaxFetchBytes(c)),
		deadline: c.Arrived.Add(min(time.Duration(max(q.MaxWaitMs, 0))*time.Millisecond, maxFetchWait)),
	}
	f.maxDeadline = f.deadline
	f.prefetches = !f.exact && c.Version >= 2
	f.minBytes = min(int64(q.MinBytes), f.maxBytes)
	if f.code = f.begin(q); f.code == wire.ErrShareSessionLimitReached {
		f.sleepUntil(f.deadline) // as in Kafka, or clients would retry without a pause
	} else if f.code == wire.ErrNone && f.sessionless() {
		f.runSessionless()
	} else if f.code == wire.ErrNone {
		f.run()
	}
	if f.code != wire.ErrNone {
		return &wire.ShareFetchResponse{ErrorCode: f.code}
	}
	return f.response()
}

// parse reads the partitions and acknowledgements of a request. It returns false if the request as a whole is invalid.
func (f *fetch) parse(q *wire.ShareFetchRequest) (forgotten []share.Partition, ok bool) {
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			batches := make([]share.Batch, len(p.AcknowledgementBatches))
			for i, b := range p.AcknowledgementBatches {
				batches[i] = share.Batch(b)
			}
			if !f.name(t.TopicId, p.PartitionIndex, batches) {
				return nil, false
			}
		}
	}
	for _, t := range q.ForgottenTopicsData {
		if len(forgotten)+len(t.Partitions) > maxNamed {
			return nil, false
		}
		for _, index := range t.Partitions {
			forgotten = append(forgotten, share.Partition{Topic: t.TopicId, Index: index})
		}
	}
	for i := range f.named {
		if p := &f.named[i]; len(p.batches) > 0 {
			f.acknowledges = true
			f.parseAcks(p, q.IsRenewAck)
		}
	}
	if f.sessionless() && len(forgotten) > 0 {
		return nil, false
	}
	fetches := q.MaxBytes != 0 || q.MinBytes != 0 || q.MaxRecords != 0 || q.MaxWaitMs != 0
	return forgotten, !((q.IsRenewAck && fetches) || (f.acknowledges && f.epoch == share.InitialEpoch) ||
		q.ShareAcquireMode < 0 || q.ShareAcquireMode > recordLimit)
}

// begin opens or advances the session, proposes the acknowledgements and lists the partitions to fetch from. It returns the
// error of the whole request.
func (f *fetch) begin(q *wire.ShareFetchRequest) wire.ErrorCode {
	forgotten, valid := f.parse(q)
	if !valid && f.epoch == share.InitialEpoch {
		return wire.ErrInvalidRequest
	}
	added := make([]share.Partition, len(f.named))
	for i, p := range f.named {
		added[i] = p.Partition
	}
	client := share.Client{Connection: f.Connection.ID(), User: f.Principal.User(), ClientID: f.ClientID, Host: f.Principal.Host}
	if f.epoch == share.InitialEpoch {
		*f.service.clients.Of(f.Client) = clientState{opened: true, connection: client.Connection}
	}
	var partitions []share.Partition
	var turn uint32
	code := wire.ErrShareSessionNotFound
	f.inLeader(func(l *leader) {
		if f.epoch == share.InitialEpoch {
			f.session, code = l.sessions.Open(f.member, client, added, l.maxSessions)
			l.countSessions()
		} else if f.session, code = f.continueSession(l); code == wire.ErrNone {
			code = wire.ErrInvalidRequest
			if valid { // the epoch has advanced either way, as the Java client's does
				code = l.sessions.Change(f.session, added, forgotten)
			}
		}
		if code == wire.ErrNone {
			if f.holder == "" {
				f.acknowledge(l, f.session)
			}
			partitions, turn = f.session.Partitions, f.session.Fetches
			f.began = l.now
		}
	})
	if code == wire.ErrNone && !q.IsRenewAck && f.epoch != share.FinalEpoch {
		f.items = make([]fetchItem, len(partitions))
		for i := range f.items {
			p := partitions[(uint64(turn)+uint64(i))%uint64(len(partitions))]
			f.items[i] = fetchItem{Partition: p, code: f.check(p)}
			if f.items[i].code == wire.ErrNone {
				f.Broker.NoteRead(f.image, catalog.ID(p.Topic))
			}
		}
	}
	return code
}

// response lists the partitions that the request names, and then those of the session that have records or an error.
func (f *fetch) response() *wire.ShareFetchResponse {
	a := &wire.ShareFetchResponse{AcquisitionLockTimeoutMs: f.lockTimeout()}
	items := make([]*fetchItem, len(f.named))
	for i := range f.items {
		item := &f.items[i]
		if at, named := f.index[item.Partition]; named {
			items[at] = item
		} else if item.code != wire.ErrNone || item.take != nil {
			items, f.named = append(items, item), append(f.named, namedPartition{Partition: item.Partition})
		}
	}
	topics := map[wire.UUID]int{}
	for at, p := range f.named {
		d := wire.ShareFetchResponsePartitionData{PartitionIndex: p.Index, AcknowledgeErrorCode: p.ackCode, AcknowledgeErrorMessage: p.ackMessage()}
		if items[at] != nil {
			f.describe(items[at], &d)
		}
		ready := items[at] != nil && items[at].ready > 0
		if codes := []wire.ErrorCode{d.ErrorCode, p.ackCode}; slices.Contains(codes, wire.ErrNotLeaderOrFollower) {
			d.CurrentLeader.LeaderId, d.CurrentLeader.LeaderEpoch = f.currentLeader(p.Partition)
		} else if f.maxRecords <= 0 && len(p.batches) == 0 && d.ErrorCode == wire.ErrNone && !ready {
			continue // neither fetched nor acknowledged
		}
		i, seen := topics[p.Topic]
		if !seen {
			i, topics[p.Topic] = len(a.Responses), len(a.Responses)
			a.Responses = append(a.Responses, wire.ShareFetchResponseShareFetchableTopicResponse{TopicId: p.Topic})
		}
		a.Responses[i].Partitions = append(a.Responses[i].Partitions, d)
	}
	for _, e := range f.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints, wire.ShareFetchResponseNodeEndpoint{
			NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack),
		})
	}
	return a
}

// describe fills in the records or the error of a partition, and pins the records until they are sent.
func (f *fetch) describe(item *fetchItem, d *wire.ShareFetchResponsePartitionData) {
	d.ErrorCode, d.ErrorMessage = item.code, errorMessage(item.code)
	d.MillraceReady, d.MillraceSkipped = item.ready, item.skipped
	f.Broker.CountError(item.code)
	if item.take == nil {
		return
	}
	if item.expiring {
		d.MillraceReady = int64(httpmember.JobExpiring) // see httpmember.TagAcquired
	}
	f.takes = append(f.takes, item.take)
	d.Records.Parts = item.parts
	for _, r := range item.ranges {
		f.Pin(r)
	}
	var records int64
	for _, got := range item.acquired {
		d.AcquiredRecords = append(d.AcquiredRecords, wire.ShareFetchResponseAcquiredRecords{
			FirstOffset: got.First, LastOffset: got.End - 1, DeliveryCount: got.Count,
		})
		records += got.Len()
	}
	f.service.counters.countDeliveries(item.acquired)
	item.queue.at.Traffic.BytesOut.Add(item.bytes)
	item.queue.at.Traffic.RecordsOut.Add(records)
	f.Broker.Store.Zones().Add(item.queue.at.ID.Topic, zones.Consumers, f.ClientPath(""), item.bytes)
	if topic, ok := f.Broker.Store.Catalog().TopicByID(item.Topic); ok {
		f.Client.Usage.Fetched(topic.Name, item.bytes)
	}
}
