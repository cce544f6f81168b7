package node

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/wal"
)

// properties merges the properties with what Config says itself, which wins, and fills Config from properties where it
// says nothing.
func (c *Config) properties(h host.Host) (config.Map, error) {
	known, unknown, err := config.CheckProperties(c.Properties)
	if err != nil {
		return nil, err
	}
	if err := config.CheckSecurity(c.Properties); err != nil {
		return nil, err
	}
	warnIgnored(h, config.Unheard(c.Properties, unknown))
	if c.NodeID == 0 {
		c.NodeID = 1
		for _, name := range []string{"broker.id", "node.id"} {
			if v, ok := known[name]; ok {
				if n, _ := strconv.ParseInt(v, 10, 32); n >= 0 { // an older file may say broker.id=-1: any
					c.NodeID = int32(n)
				}
			}
		}
	}
	if err := c.fillListeners(c.Properties); err != nil {
		return nil, err
	}
	if err := c.checkAnonymous(h); err != nil {
		return nil, err
	}
	if c.Rack == "" {
		c.Rack = known["broker.rack"]
	}
	if c.Machine == "" {
		c.Machine = known["broker.machine"]
	}
	if err := c.takeVoters(known); err != nil {
		return nil, err
	}
	if err := c.checkFirstStart(h, known); err != nil {
		return nil, err
	}
	if err := c.checkCluster(); err != nil {
		return nil, err
	}
	if err := c.checkStrict(); err != nil {
		return nil, err
	}
	known["node.id"] = strconv.Itoa(int(c.NodeID))
	known["broker.id"] = known["node.id"]
	listen, advertised := tellListeners(c.Listeners)
	known["listeners"] = listen
	if c.Rack != "" {
		known["broker.rack"] = c.Rack
	}
	if c.Machine != "" {
		known["broker.machine"] = c.Machine
	}
	if advertised != "" {
		known["advertised.listeners"] = advertised
	}
	if c.DataDir != "" {
		known["log.dirs"] = c.DataDir
	}
	if c.SegmentBytes > 0 {
		known["log.segment.bytes"] = strconv.FormatInt(c.SegmentBytes, 10)
	}
	return config.Map(known), nil
}

// takeVoters fills Peers and PeerListen from controller.quorum.voters and the controller listener, unless Peers are given.
func (c *Config) takeVoters(known map[string]string) error {
	if len(c.Peers) > 0 {
		return nil
	}
	for _, v := range config.SplitList(known["controller.quorum.voters"]) {
		p, err := ParsePeer(v)
		if err != nil {
			return fmt.Errorf("%w: controller.quorum.voters: %w", ErrConfig, err)
		}
		c.Peers = append(c.Peers, p)
	}
	if own := config.ControllerAddresses("listeners", known); len(c.Peers) > 0 && known["controller.listener.names"] != "" && len(own) > 0 {
		c.PeerListen = cmp.Or(c.PeerListen, own[0])
	}
	return nil
}

// warnIgnored says, once, which properties are ignored.
func warnIgnored(h host.Host, names []string) {
	var security, kafkas, others []string
	for _, name := range names {
		switch {
		case config.Security(name):
			security = append(security, name)
		case name == "log.dir": // read where the data directory is chosen
		case config.KafkaName(name):
			kafkas = append(kafkas, name)
		default:
			others = append(others, name)
		}
	}
	if len(security) > 0 {
		h.Log.Warn("security settings have no effect: no listener and no authorizer needs them", "names", strings.Join(security, " "))
	}
	if len(kafkas) > 0 {
		h.Log.Warn("configs of Kafka's that mean nothing here are ignored", "names", strings.Join(kafkas, " "))
	}
	if len(others) > 0 {
		h.Log.Warn("configs that are not known are ignored", "names", strings.Join(others, " "))
	}
}

// splitAddress takes "host:port" apart.
func splitAddress(addr string) (name string, port int32, err error) {
	i := strings.LastIndexByte(addr, ':')
	if i < 0 {
		return "", 0, fmt.Errorf("address %q has no port", addr)
	}
	n, err := strconv.ParseUint(addr[i+1:], 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q has no port", addr)
	}
	name = strings.TrimSuffix(strings.TrimPrefix(addr[:i], "["), "]")
	if ip, err := netip.ParseAddr(name); err == nil {
		name = ip.Unmap().String()
	}
	return name, int32(n), nil
}

// settings are what is configured for this node: by the program that runs it, by its properties, and, in an image of the
// catalog, dynamically.
type settings struct {
	config Config
	static config.Map // from the command line and the properties file
	// opened is the data directory; nil before it is open, and in tests that make a cluster up.
	opened *store.Set

	// brokerResource and clusterResource find the dynamic configs of this broker and of all.
	brokerResource, clusterResource ordered.String
	// rules decide what clients may do; nil without an authorizer, which lets everybody do everything.
	rules *access.Rules
	// fetchMaxBytes is fetch.max.bytes.
	fetchMaxBytes int64
	// budgets are the defaults that follow from Config.Memory.
	budgets memoryBudgets
	// rackAware says that consumers are sent to replicas in their rack.
	rackAware bool
}

func newSettings(c Config, static config.Map) *settings {
	layers := config.Layers{Static: static}
	return &settings{
		config: c, static: static, rules: rulesOf(c.Properties), budgets: budgetsFor(c.Memory),
		brokerResource:  catalog.ResourceKey(catalog.ResourceBroker, strconv.Itoa(int(c.NodeID))),
		clusterResource: catalog.ResourceKey(catalog.ResourceBroker, ""),
		fetchMaxBytes:   layers.Int("fetch.max.bytes"),
		rackAware:       layers.String("replica.selector.class") == config.RackAwareReplicaSelector,
	}
}

// layers are the settings that are in force for this broker.
func (s *settings) layers(image *catalog.Image) config.Layers {
	return config.Layers{
		Broker:  image.Configs(catalog.ResourceBroker, strconv.Itoa(int(s.config.NodeID))),
		Cluster: image.Configs(catalog.ResourceBroker, ""),
		Static:  s.static,
	}
}

// reconfigured reports whether the dynamic configs of this broker, or of all brokers, differ between two images.
func (s *settings) reconfigured(before, after *catalog.Image) bool {
	differs := func(resource ordered.String) bool {
		was, _ := before.Resources.Get(resource)
		is, _ := after.Resources.Get(resource)
		return was != is
	}
	return differs(s.brokerResource) || differs(s.clusterResource)
}

// topicConfig computes what is in force for a topic.
func (s *settings) topicConfig(image *catalog.Image, t *catalog.Topic) config.Topic {
	return s.layers(image).Topic(t.Configs)
}

// storeOptions are those of the data directory, but for the calls of other nodes.
func (s *settings) storeOptions() store.Options {
	c, static := s.config, config.Layers{Static: s.static}
	files := shareFiles(c.Files)
	o := store.Options{
		Node: c.NodeID, ClusterID: c.ClusterID, Users: c.Users, Knows: c.Level,
		WAL: wal.Options{FileSize: c.WALFileBytes, FirstFileSize: c.WALFirstBytes, MaxBytes: c.WALMaxBytes},
		Partitions: partition.Options{
			CacheBytes: c.CacheBytes, SmallestChunk: c.SmallestChunkBytes, LargestChunk: c.LargestChunkBytes,
			IndexInterval: c.IndexInterval, OpenFiles: files.Open, OpenWriters: files.Writing, SpareBytes: c.SpareBytes,
		},
		Settings:        s.shardSettings,
		CheckpointBytes: c.CheckpointBytes,
		CheckpointEvery: c.CheckpointInterval,
		LinkBytes:       c.LinkBytes,
		RetentionEvery:  c.RetentionInterval,
		ProducerExpiration: func(image *catalog.Image) time.Duration {
			return s.layers(image).Duration("producer.id.expiration.ms")
		},
		ProducerExpirationEvery: static.Duration("producer.id.expiration.check.interval.ms"),
		MaxProducerEntries:      static.Int("millrace.producer.state.max.entries"), SnapshotChunk: c.SnapshotChunkBytes,
		ReserveHigh: c.ReserveHigh, ReserveLow: c.ReserveLow, EntryBytes: c.EntryBytes, LargeBatch: c.LargeBatchBytes,
		FillRate: s.fillRate, ScrubEvery: c.ScrubInterval, ScrubRate: c.ScrubRate,
		PeerListen: c.PeerListen, PeerHost: c.peerHost(), PeerAdvertise: c.PeerAdvertise, Secret: c.Secret, PeerTransport: c.PeerTransport, Cancel: c.Cancel,
		SessionTimeout: static.Duration("broker.session.timeout.ms"),
		PreferredEvery: static.Duration("leader.imbalance.check.interval.seconds"),
	}
	s.budgets.limitStore(&o)
	o.RefuseJoins = c.peersBypassAuthentication()
	o.Cleaning, o.PastDamage = s.cleaning, c.PastDamage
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

// cleaning is what is configured for compaction.
func (s *settings) cleaning(image *catalog.Image) store.Cleaning {
	l := s.layers(image)
	c := store.Cleaning{Every: s.config.CleanInterval, Memory: s.config.CleanMemory, Threads: int(l.Int("log.cleaner.threads"))}
	if c.Every == 0 {
		c.Every = l.Duration("log.cleaner.backoff.ms")
	}
	if c.Memory == 0 && !l.Set("log.cleaner.dedupe.buffer.size") {
		c.Memory = s.budgets.compaction
	}
	if c.Memory == 0 {
		c.Memory = l.Int("log.cleaner.dedupe.buffer.size")
	}
	if !l.Bool("log.cleaner.enable") {
		c.Every = -1
	}
	if rate, err := strconv.ParseFloat(l.String("log.cleaner.io.max.bytes.per.second"), 64); err == nil && rate < math.MaxInt64 {
		c.Rate = int64(max(rate, 1))
	}
	return c
}

// shardSettings tells the shards what a topic's configuration says about its partitions.
func (s *settings) shardSettings(image *catalog.Image, t *catalog.Topic) shard.Settings {
	c := s.topicConfig(image, t)
	out := shard.Settings{
		Roll:      partition.RollConfig{SegmentBytes: c.SegmentBytes, SegmentMs: c.SegmentMs, JitterMs: c.SegmentJitterMs, IndexBytes: c.IndexBytes},
		Retention: partition.RetentionConfig{RetentionMs: -1, RetentionBytes: -1},
		MinInSync: c.MinInsyncReplicas,
		Internal:  isInternal(t.Name), LossAllowed: c.Unclean,
	}
	if c.Compact {
		out.Compaction = &partition.CompactionConfig{MinDirtyRatio: c.MinDirtyRatio, MinLagMs: c.MinLagMs, MaxLagMs: c.MaxLagMs,
			DeleteRetentionMs: c.DeleteRetentionMs, SegmentBytes: c.SegmentBytes}
		out.Roll.SegmentMs = min(out.Roll.SegmentMs, c.MaxLagMs)
	}
	if c.Delete {
		out.Retention = partition.RetentionConfig{RetentionMs: c.RetentionMs, RetentionBytes: c.RetentionBytes}
	}
	return out
}

// defaultConnections is the default of max.connections here: Kafka's is none.
const defaultConnections = 100_000

func (b *Broker) serverOptions() server.Options {
	o, static := b.config.Server, config.Layers{Static: b.static}
	o.Closed = func(c *server.Connection) { clientOf(c).leaveSession(b) }
	set := func(name string) bool { _, ok := b.static[name]; return ok }
	if set("socket.request.max.bytes") {
		o.MaxFrameBytes = int(static.Int("socket.request.max.bytes"))
	}
	if n := static.Int("queued.max.request.bytes"); n > 0 {
		o.InFlightBytes = n
	}
	b.budgets.limitServer(&o)
	o.Bounds = func() server.Bounds { return b.connectionBounds(b.set.Catalog()) }
	o.Hold = b.quotas.hold
	o.AcceptRate = func() int64 { return b.layers(b.set.Catalog()).Int("max.connection.creation.rate") }
	o.Bulky = func(key int16) bool { return key == wire.KeyProduce }
	o.BeforeLogin = beforeLogin
	if set("connections.max.idle.ms") {
		o.IdleTimeout = idleTime(static.Int("connections.max.idle.ms"))
	}
	return o
}

// connectionBounds says how many connections are let in at this moment.
func (s *settings) connectionBounds(image *catalog.Image) server.Bounds {
	l, o := s.layers(image), s.config.Server
	bounds := server.Bounds{MaxConnections: cmp.Or(max(o.MaxConnections, 0), defaultConnections), MaxPerAddress: math.MaxInt}
	if l.Set("max.connections") {
		bounds.MaxConnections = int(max(l.Int("max.connections"), 1)) // who may change it must get in
	}
	if o.MaxPerAddress > 0 {
		bounds.MaxPerAddress = o.MaxPerAddress
	}
	if n := shareFiles(s.config.Files).Connections; n > 0 {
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
