package millracetest

import (
	"log/slog"
	"strings"
	"testing"

	"millrace"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
	"millrace/internal/testkit/testcluster/process"
	"millrace/node"
	"millrace/node/host"
)

// Broker is a broker for one test. Its methods fail the test on error, and must be called from the test's own
// goroutine.
type Broker struct {
	t       testing.TB
	options millrace.Options
	faults  faults
	rules   *faultrule.Injector
	// broker and process are those of the last Start; broker is nil after Kill.
	broker      *millrace.Broker
	process     *process.Process
	registryURL string
}

// New starts a broker that stops when the test ends. The options modify its settings, such as Properties. The
// broker's warnings go to the test log.
func New(t testing.TB, options ...func(*millrace.Options)) *Broker {
	t.Helper()
	b := &Broker{t: t, rules: faultrule.NewInjector(defaultSeed(), nil), options: withOptions(t, options)}
	o := &b.options
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	if o.Listen == "" {
		o.Listen = reserve(t)
	}
	if o.APIs.Registry == "" {
		o.APIs.Registry = reserve(t)
	}
	o.Properties = testcluster.QuickProperties(o.Properties)
	t.Cleanup(b.close)
	b.Start()
	return b
}

// withOptions applies a test's options. By default, warnings go to the test log.
func withOptions(t TB, options []func(*millrace.Options)) millrace.Options {
	o := millrace.Options{Properties: map[string]string{}}
	for _, set := range options {
		set(&o)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	return o
}

// reserve returns a free address that stays the test's own while the broker is killed.
func reserve(t TB) string {
	t.Helper()
	addr, release, err := testcluster.ReservePort()
	if err != nil {
		t.Fatalf("choose a port for the broker: %v", err)
	}
	t.Cleanup(release)
	return addr
}

// Addr returns the HOST:PORT for clients. It does not change when the broker is killed and restarted.
func (b *Broker) Addr() string { return b.options.Listen }

// RegistryURL returns the base URL of the Schema Registry. It does not change when the broker is killed and restarted. Disconnect,
// Refuse and Slow do not affect it.
func (b *Broker) RegistryURL() string { return b.registryURL }

// Topic creates a topic. Each config has the form NAME=VALUE, such as "cleanup.policy=compact".
func (b *Broker) Topic(name string, partitions int32, configs ...string) {
	b.t.Helper()
	if b.broker == nil {
		b.t.Fatalf("create topic %s: the broker was killed", name)
	}
	if err := b.broker.CreateTopic(topicOf(b.t, name, partitions, configs)); err != nil {
		b.t.Fatalf("create topic %s: %v", name, err)
	}
}

func topicOf(t TB, name string, partitions int32, configs []string) millrace.Topic {
	t.Helper()
	topic := millrace.Topic{Name: name, Partitions: partitions, Configs: map[string]string{}}
	for _, c := range configs {
		key, value, ok := strings.Cut(c, "=")
		if !ok {
			t.Fatalf("create topic %s: %q is not NAME=VALUE", name, c)
		}
		topic.Configs[key] = value
	}
	return topic
}

// Kill stops the broker as kill -9 would: connections break, new ones are refused, and nothing more is
// written. It does nothing if the broker is already killed.
func (b *Broker) Kill() {
	if b.broker == nil {
		return
	}
	b.faults.end()
	b.process.Kill()
	_ = b.broker.Close() // it cannot write what it wants to; what counts is that nothing of it runs any more
	b.broker = nil
}

// Start restarts the broker after Kill, with the same data and address. It does nothing if the broker is
// running.
func (b *Broker) Start() {
	b.t.Helper()
	if b.broker != nil {
		return
	}
	b.process = process.New()
	o := b.options
	o.Log = b.process.Log(o.Log)
	o.Tune = func(c *node.Config, h *host.Host) {
		testcluster.SmallFiles(c)
		h.Disk = b.process.UnsyncedDisk(h.Disk)
		h.Transport = &transport{ruleTransport{h.Transport, b}, &b.faults}
		if b.options.Tune != nil {
			b.options.Tune(c, h)
		}
	}
	var err error
	if b.broker, err = millrace.Start(b.t.Context(), o); err != nil {
		b.t.Fatalf("start the broker: %v", err)
	}
	b.registryURL = b.broker.RegistryURL()
	_, b.options.APIs.Registry, _ = strings.Cut(b.registryURL, "://") // keeps a port that was chosen just now
}

func (b *Broker) close() {
	if b.broker == nil {
		return
	}
	b.faults.disconnect() // nobody waits for answers any more
	if err := b.broker.Close(); err != nil {
		b.t.Errorf("close the broker: %v", err)
	}
}
