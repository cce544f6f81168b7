package groups

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// groupMachine is the group coordinator of one partition, as node/internal/coordinator runs it.
type groupMachine struct {
	service *Service
	*group.Coordinator
	image  *catalog.Image // the last image that was checked for deleted topics
	own    uint64         // tag of the last internal request
	report coordinator.Report
	// creators reads the headers of the replayed records.
	creators coordinator.Creators
}

func (s *Service) newMachine(image *catalog.Image, report coordinator.Report) coordinator.Machine[group.Request, group.Response] {
	return &groupMachine{service: s, Coordinator: group.New(s.groupConfig(image), s.broker.Host.Random), own: ownTags,
		report: report, creators: coordinator.Creators{}}
}

// ownTags is above the tags of all client requests.
const ownTags = 1 << 63

type groupOutput = coordinator.Output[group.Response]

func (m *groupMachine) Apply(h *batch.Header, r *batch.Record) error {
	if h.Control() {
		// The key of a marker is its version and its type: 0 abort, 1 commit.
		m.ApplyMarker(h.ProducerID, len(r.Key) == 4 && r.Key[3] == 1)
		return nil
	}
	producer := group.Producer{ID: h.ProducerID, Transactional: h.Transactional(), Creator: m.creators.Of(r)}
	return m.Coordinator.Apply(r.Offset, producer, group.Record{Key: r.Key, Value: r.Value})
}

func (m *groupMachine) Elect(now coordinator.Now, image *catalog.Image, epoch int32) groupOutput {
	m.Reconfigure(m.service.groupConfig(image))
	m.image = image
	m.SetCluster(&groupCluster{image}, true)
	m.ServeKinds(epoch, m.settings)
	out := m.output(m.Coordinator.Elect(group.Now(now)))
	if image.Brokers.Len() > 1 {
		m.Overlap(m.service.broker.Store.MaxLeaderOverlap())
	}
	if m.CheckTopics() {
		m.readCatalog()
	}
	return out
}

func (m *groupMachine) Resign(now coordinator.Now) groupOutput {
	return m.output(m.Coordinator.Resign(group.Now(now)))
}

// Follow applies config changes and removes the offsets of topics that were deleted since the last image.
func (m *groupMachine) Follow(now coordinator.Now, image *catalog.Image) groupOutput {
	if b := m.service.broker; b.Reconfigured(m.image, image) {
		config := m.service.groupConfig(image)
		m.Reconfigure(config)
		if config.OffsetsRetention < m.service.groupConfig(m.image).OffsetsRetention {
			m.ExpireSoon(group.Now(now))
		}
	}
	names := deletedTopics(m.image, image)
	m.SetCluster(&groupCluster{image}, createdTopics(m.image, image))
	m.image = image
	if len(names) == 0 {
		return groupOutput{}
	}
	return m.forgetTopics(now, &group.TopicsDeletedRequest{Topics: names})
}

func (m *groupMachine) Step(now coordinator.Now, tag uint64, r group.Request) groupOutput {
	return m.output(m.Coordinator.Step(group.Now(now), group.Input{Tag: tag, Request: r}))
}

// confirmed is the outcome of confirmConfig.
type confirmed bool

// Reported takes the outcome of readCatalog or confirmConfig. Follow has seen the image that was read, or a newer one,
// by now.
func (m *groupMachine) Reported(now coordinator.Now, current any) groupOutput {
	if outcome, ofConfig := current.(confirmed); ofConfig {
		return m.output(m.Confirmed(group.Now(now), bool(outcome)))
	}
	if !current.(bool) {
		m.readCatalog()
		return groupOutput{}
	}
	return m.forgetTopics(now, &group.TopicsDeletedRequest{Current: true})
}

func (m *groupMachine) Deadline() host.Instant { return m.Coordinator.Deadline() }

func (m *groupMachine) Expire(now coordinator.Now) groupOutput {
	return m.output(m.Coordinator.Expire(group.Now(now)))
}

func (m *groupMachine) Committed(now coordinator.Now, token uint64, baseOffset int64) groupOutput {
	return m.output(m.Coordinator.Committed(group.Now(now), token, baseOffset))
}

func (m *groupMachine) Failed(now coordinator.Now, token uint64, code wire.ErrorCode) groupOutput {
	return m.output(m.Coordinator.Failed(group.Now(now), token, code))
}

func (m *groupMachine) output(from group.Output) groupOutput {
	for _, e := range from.Begun {
		m.service.rebalanceStarted(e)
	}
	for _, work := range from.Work {
		if _, confirms := work.(group.ConfirmConfig); confirms {
			m.confirmConfig()
			continue
		}
		m.service.work(work)
	}
	var out groupOutput
	for _, r := range from.Replies {
		out.Replies = append(out.Replies, coordinator.Reply[group.Response]{Tag: r.Tag, Answer: r.Response})
	}
	for _, a := range from.Appends {
		records := make([]batch.Record, len(a.Records))
		for i, r := range a.Records {
			records[i] = batch.Record{Key: r.Key, Value: r.Value}
		}
		next := coordinator.Append{Token: a.Token, Records: records}
		next.NameCreator(m.image, a.Creator)
		if t := a.Transaction; t != nil {
			next.Transaction = &coordinator.Transaction{ProducerID: t.ProducerID, Epoch: t.Epoch, Transaction: t.Handle.(shard.Transaction)}
		}
		if a.Marker != nil {
			next.Marker = a.Marker.(*shard.Marker)
		}
		out.Appends = append(out.Appends, next)
	}
	return out
}

// readCatalog brings this node's catalog up to date, in a task of its own, and reports whether that succeeded.
func (m *groupMachine) readCatalog() {
	b, report := m.service.broker, m.report
	b.Host.Tasks.Go("node.group-topics", func() {
		_, code := b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(b.ReadIndexTimeout()))
		report(code == wire.ErrNone)
	})
}

// confirmConfig confirms the broker configs before offsets expire, in a task of its own.
func (m *groupMachine) confirmConfig() {
	b, report := m.service.broker, m.report
	b.Host.Tasks.Go("node.group-expiry", func() { report(confirmed(b.Store.ConfirmClusterConfigs())) })
}

func (m *groupMachine) forgetTopics(now coordinator.Now, r *group.TopicsDeletedRequest) groupOutput {
	m.own++
	return m.Step(now, m.own, r)
}

// groupConfig returns the group settings from the broker's configs.
func (s *Service) groupConfig(image *catalog.Image) group.Config {
	layers := s.broker.Layers(image)
	ms := layers.Duration
	c := group.DefaultConfig()
	c.MinSessionTimeout = ms("group.min.session.timeout.ms")
	c.MaxSessionTimeout = ms("group.max.session.timeout.ms")
	c.InitialRebalanceDelay = max(ms("group.initial.rebalance.delay.ms"), 0)
	c.NewMemberJoinTimeout = max(c.NewMemberJoinTimeout, 2*c.InitialRebalanceDelay) // the first member must outlast the delay
	c.MaxSize = int(layers.Int("group.max.size"))
	c.OffsetMetadataMaxBytes = int(layers.Int("offset.metadata.max.bytes"))
	c.OffsetsRetention = layers.Duration("offsets.retention.minutes")
	c.OffsetsRetentionInterval = ms("offsets.retention.check.interval.ms")
	bounds := func(of string) group.Bounds {
		return group.Bounds{Default: ms("group.consumer." + of), Min: ms("group.consumer.min." + of), Max: ms("group.consumer.max." + of)}
	}
	c.ConsumerSession = bounds("session.timeout.ms")
	c.ConsumerHeartbeat = bounds("heartbeat.interval.ms")
	if c.ConsumerHeartbeat.Default >= c.ConsumerSession.Default { // refused at the first start only
		c.ConsumerHeartbeat.Default = c.ConsumerSession.Default / 3
	}
	c.ConsumerAssignment = bounds("assignment.interval.ms")
	c.ConsumerMaxSize = int(layers.Int("group.consumer.max.size"))
	c.ConsumerAssignors = layers.Assignors()
	c.ConsumerPatternRefresh = ms("group.consumer.regex.refresh.interval.ms")
	policy := layers.String("group.consumer.migration.policy")
	c.ConsumerUpgrade = policy == "bidirectional" || policy == "upgrade"
	c.ConsumerDowngrade = policy == "bidirectional" || policy == "downgrade"
	return c
}
