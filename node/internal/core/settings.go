package core

import (
	"cmp"
	"math"
	"strconv"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/peer"
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/wal"
)

// Settings combines the broker's Config, its properties and the dynamic configs of a catalog image.
type Settings struct {
	Config Config
	Static config.Map // from the command line and the properties file
	// opened is the open data directory; nil before that, and in unit tests.
	opened *store.Set

	// BrokerResource and ClusterResource are the keys of the dynamic configs of this broker and of all brokers.
	BrokerResource, ClusterResource ordered.String
	// Rules configure the authorizer. Nil means that there is none, and everything is allowed.
	Rules *access.Rules
	// FetchMaxBytes is fetch.max.bytes.
	FetchMaxBytes int64
	// Budgets are the defaults that follow from Config.Memory.
	Budgets MemoryBudgets
	// rackAware is set if consumers are sent to replicas in their rack.
	rackAware bool
	// topicConfigs caches the results of TopicConfig; nil before the start.
	topicConfigs *host.Snapshot[topicConfigCache]
}

func newSettings(c Config, static config.Map) *Settings {
	layers := config.Layers{Static: static}
	return &Settings{
		Config: c, Static: static, Rules: rulesOf(c.Properties), Budgets: BudgetsFor(c.Memory),
		BrokerResource:  catalog.ResourceKey(catalog.ResourceBroker, strconv.Itoa(int(c.NodeID))),
		ClusterResource: catalog.ResourceKey(catalog.ResourceBroker, ""),
		FetchMaxBytes:   layers.Int("fetch.max.bytes"),
		rackAware:       layers.String("replica.selector.class") == config.RackAwareReplicaSelector,
	}
}

// Layers returns the configs in effect for this broker.
func (s *Settings) Layers(image *catalog.Image) config.Layers {
	return config.Layers{
		Broker:  image.Configs(catalog.ResourceBroker, strconv.Itoa(int(s.Config.NodeID))),
		Cluster: image.Configs(catalog.ResourceBroker, ""),
		Static:  s.Static,
	}
}

// Reconfigured reports whether the dynamic configs of this broker, or of all brokers, differ between two images.
func (s *Settings) Reconfigured(before, after *catalog.Image) bool {
	differs := func(resource ordered.String) bool {
		was, _ := before.Resources.Get(resource)
		is, _ := after.Resources.Get(resource)
		return was != is
	}
	return differs(s.BrokerResource) || differs(s.ClusterResource)
}

// StoreOptions returns the options of the data directory, without the handler of peer calls.
func (s *Settings) StoreOptions() store.Options {
	c, static := s.Config, config.Layers{Static: s.Static}
	files, tasks := s.fileShares(), s.concurrency()
	o := store.Options{
		Node: c.NodeID, Rack: c.Rack, ClusterID: c.ClusterID, Pinned: c.Pinned, Users: c.Users, Knows: c.Level,
		WAL: wal.Options{
			FileSize: c.WALFileBytes, FirstFileSize: c.WALFirstBytes, MaxBytes: c.WALMaxBytes,
			SaturationCycle: c.SaturationCycle, IgnoreSaturation: !static.Bool(config.CombiningEnable),
		},
		Partitions: partition.Options{
			CacheBytes: c.CacheBytes, SmallestChunk: c.SmallestChunkBytes, LargestChunk: c.LargestChunkBytes,
			IndexInterval: c.IndexInterval, OpenFiles: files.Open, OpenWriters: files.perWriter(tasks.segmentWriters), SpareBytes: c.SpareBytes,
			UnpacedReads: !static.Bool(config.ReadPacingEnable),
		},
		Settings:        s.ShardSettings,
		CheckpointBytes: c.CheckpointBytes,
		CheckpointEvery: c.CheckpointInterval,
		LinkBytes:       c.LinkBytes,
		RetentionEvery:  c.RetentionInterval,
		RetentionHold:   s.effectiveHold,
		ProducerExpiration: func(image *catalog.Image) time.Duration {
			return s.Layers(image).Duration("producer.id.expiration.ms")
		},
		ProducerExpirationEvery: static.Duration("producer.id.expiration.check.interval.ms"),
		MaxProducerEntries:      static.Int("millrace.producer.state.max.entries"), SnapshotChunk: c.SnapshotChunkBytes,
		ReserveHigh: c.ReserveHigh, ReserveLow: c.ReserveLow, EntryBytes: c.EntryBytes, LargeBatch: c.LargeBatchBytes,
		FillRate: s.fillRate, ScrubEvery: c.ScrubInterval, ScrubRate: c.ScrubRate,
		PeerListen: c.PeerListen, PeerHost: c.peerHost(), PeerAdvertise: c.PeerAdvertise, Secret: c.Secret, PeerTransport: c.PeerTransport, Cancel: c.Cancel,
		PeerPort:       c.preferredPeerPort(),
		Blocked:        c.Blocked,
		SessionTimeout: static.Duration("broker.session.timeout.ms"),
		StallTimeout:   static.Duration("disk.stall.timeout.ms"),
		DataDir:        c.DataDir,
		WALDir:         c.property(config.WALDir),
		PreferredEvery: static.Duration("leader.imbalance.check.interval.seconds"),
	}
	if static.Set("broker.session.timeout.ms") {
		o.TakeoverDelay = o.SessionTimeout
	}
	o.AdaptProducerLimit = !static.Set("millrace.producer.state.max.entries")
	o.Memory = c.Memory
	s.Budgets.limitStore(&o)
	s.growQueues(&o, tasks.lanes)
	tasks.configureStore(&o)
	o.AppendStreams = s.appendStreams()
	o.RefuseJoins, o.PeerTransition = c.peersBypassAuthentication(), c.PeerTransition
	o.Cleaning, o.PastDamage, o.Migrate = s.cleaning, c.PastDamage, c.Migrate
	if !static.Bool("auto.leader.rebalance.enable") {
		o.PreferredEvery = -1
	}
	for _, p := range c.Peers {
		o.Peers = append(o.Peers, peer.Address{Node: p.Node, Addr: p.Addr})
	}
	if o.RetentionEvery == 0 {
		o.RetentionEvery = static.Duration("log.retention.check.interval.ms")
	}
	return o
}

// cleaning returns the compaction settings.
func (s *Settings) cleaning(image *catalog.Image) store.CompactionOptions {
	l := s.Layers(image)
	c := store.CompactionOptions{Every: s.Config.CleanInterval, Memory: s.Config.CleanMemory, Threads: int(l.Int("log.cleaner.threads"))}
	if c.Every == 0 {
		c.Every = l.Duration("log.cleaner.backoff.ms")
	}
	if c.Memory == 0 && !l.Set("log.cleaner.dedupe.buffer.size") {
		c.Memory = s.Budgets.compaction
	}
	if c.Memory == 0 {
		c.Memory = l.Int("log.cleaner.dedupe.buffer.size")
	}
	// A broker without a bucket could never end the pause of an interrupted backup.
	c.Paused = image.HasDocument(catalog.CompactionPause) && (s.Config.Bucket != nil || s.Config.BackupBucket != nil)
	if !l.Bool("log.cleaner.enable") {
		c.Every = -1
	}
	if rate, err := strconv.ParseFloat(l.String("log.cleaner.io.max.bytes.per.second"), 64); err == nil && rate < math.MaxInt64 {
		c.Rate = int64(max(rate, 1))
	}
	return c
}

// ShardSettings returns the settings of a topic's partitions. They delete no records while its configs await a review.
// Local retention continues, because it removes only what the bucket has.
func (s *Settings) ShardSettings(image *catalog.Image, t *catalog.Topic) shard.Settings {
	out := s.ConfiguredSettings(image, t)
	if image.AwaitsReview(t.ID) {
		out.Retention = partition.RetentionConfig{RetentionMs: -1, RetentionBytes: -1}
		out.Compaction = nil
	}
	return out
}

// RollConfig returns the settings for the segments of a topic.
func RollConfig(c *config.Topic) partition.RollConfig {
	roll := partition.RollConfig{
		SegmentBytes: c.SegmentBytes, SegmentMs: c.SegmentMs, JitterMs: c.SegmentJitterMs, IndexBytes: c.IndexBytes,
	}
	if c.Compact {
		roll.SegmentMs = min(roll.SegmentMs, c.MaxLagMs)
	}
	return roll
}

// ConfiguredSettings converts a topic's config to the settings of its partitions.
func (s *Settings) ConfiguredSettings(image *catalog.Image, t *catalog.Topic) shard.Settings {
	c := s.TopicConfig(image, t)
	out := shard.Settings{
		Roll:      RollConfig(&c),
		Retention: partition.RetentionConfig{RetentionMs: -1, RetentionBytes: -1},
		MinInSync: c.MinInsyncReplicas,
		Throttled: config.ListsThrottled(t.Configs),
		Internal:  catalog.IsInternal(t.Name), LossAllowed: c.Unclean,
	}
	if c.Compact {
		out.Compaction = &partition.CompactionConfig{MinDirtyRatio: c.MinDirtyRatio, MinLagMs: c.MinLagMs, MaxLagMs: c.MaxLagMs,
			DeleteRetentionMs: c.DeleteRetentionMs, SegmentBytes: c.SegmentBytes}
	}
	if tier := c.Tiering; tier.Enabled && !tier.CopyDisabled {
		out.LocalRetention = &partition.RetentionConfig{RetentionMs: tier.LocalMs, RetentionBytes: tier.LocalBytes}
	}
	if config.TableEnabled(t.Configs) {
		table := config.TableOf(t.Configs)
		out.TableHoldBytes, out.TableWaitMs = table.HoldBytes, table.DeletionWait.Milliseconds()
	}
	out.ReadOnly, out.Holder = image.ReadOnly(t), stateHolder(image, t)
	if c.Delete && !c.RetentionPaused && out.ReadOnly == "" { // a mirror follows the log start of its source
		out.Retention = partition.RetentionConfig{RetentionMs: c.RetentionMs, RetentionBytes: c.RetentionBytes}
	}
	return out
}

// defaultConnections is the default of max.connections. Kafka has no limit by default.
const defaultConnections = 100_000

func (b *Broker) serverOptions() server.Options {
	o, static := b.Config.Server, config.Layers{Static: b.Static}
	o.Closed = b.clientClosed
	set := func(name string) bool {
		_, ok := b.Static[name]
		return ok
	}
	if set("socket.request.max.bytes") {
		o.MaxFrameBytes = int(static.Int("socket.request.max.bytes"))
	}
	if n := static.Int("queued.max.request.bytes"); n > 0 {
		o.InFlightBytes = n
	}
	b.Budgets.limitServer(&o)
	o.MaxAccepted = b.fileShares().Accepted
	o.Bounds = func() server.Bounds { return b.connectionLimits(b.Store.Catalog()) }
	o.Hold = b.Quotas.hold
	o.AcceptRate = func() int64 { return b.Layers(b.Store.Catalog()).Int("max.connection.creation.rate") }
	o.Bulky = func(key int16) bool { return key == wire.KeyProduce }
	o.BeforeLogin = allowedBeforeAuthentication
	if set("connections.max.idle.ms") {
		o.IdleTimeout = idleTime(static.Int("connections.max.idle.ms"))
	}
	return o
}

// connectionLimits returns the connection limits that are currently in effect.
func (s *Settings) connectionLimits(image *catalog.Image) server.Bounds {
	l, o := s.Layers(image), s.Config.Server
	bounds := server.Bounds{MaxConnections: cmp.Or(max(o.MaxConnections, 0), defaultConnections), MaxPerAddress: math.MaxInt}
	if l.Set("max.connections") {
		bounds.MaxConnections = int(max(l.Int("max.connections"), 1)) // an administrator must be able to connect and raise it
	}
	if o.MaxPerAddress > 0 {
		bounds.MaxPerAddress = o.MaxPerAddress
	}
	if n := s.fileShares().Connections; n > 0 {
		bounds.MaxConnections = min(bounds.MaxConnections, n)
	}
	bounds.PerAddress, _ = config.AddressBounds(l.String("max.connections.per.ip.overrides")) // checked when it was set
	if n := l.Int("max.connections.per.ip"); n < math.MaxInt32 {
		bounds.MaxPerAddress = int(n)
		if len(bounds.PerAddress) == 0 {
			bounds.MaxPerAddress = max(bounds.MaxPerAddress, 1)
		}
	}
	return bounds
}
