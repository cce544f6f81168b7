package millrace

import (
	"context"
	"log/slog"
	"net/http"

	"millrace/node"
	"millrace/node/host"
)

// Options configure a broker. The zero value is a single broker on a free port of 127.0.0.1 with temporary data.
type Options struct {
	// Dir is the data directory, created if missing. Only one broker may use it at a time. Default: log.dirs in Properties, or else
	// a temporary directory that is removed when the broker is closed.
	Dir string
	// Disk, if not nil, holds the data instead of Dir, which is then only the name that clients are told. It is for tests.
	Disk host.Disk
	// Migrate permits the migration of a data directory whose feature level is too old for this release, which is otherwise
	// refused. In a cluster, stop all brokers first; Start waits until a majority of the voters runs with it. The old release
	// cannot open the directory afterwards. It has no effect on newer data. See docs/upgrading.md.
	Migrate bool
	// Listen is the HOST:PORT for Kafka clients. Port 0 chooses a free one, which Addr reports. Default: the listeners in
	// Properties, or 127.0.0.1:0.
	Listen string
	// Advertise is the HOST:PORT advertised to clients, needed behind NAT or a port mapping. Default: the address by which each
	// client connected. An empty host, here or in advertised.listeners, is the machine's name.
	Advertise string
	// Properties are broker configs under Kafka's names, as in server.properties. They also provide the topic defaults, such as
	// log.retention.ms for retention.ms. Values may refer to files and environment variables through config.providers.
	Properties map[string]string
	// Topics are created if they are missing, before Start returns and /readyz reports the broker as ready. Existing ones are not changed.
	Topics []Topic
	// BeforeReady is called after Topics are created, and before Start returns and /readyz reports the broker as ready. In a new
	// cluster it first waits up to a minute for all brokers.
	BeforeReady func(context.Context, *Broker)
	// Log receives the broker's log. Nil discards it. A client that changes the log level overrides the handler's.
	Log *slog.Logger
	// Files limits the broker's file descriptors. Default: the process's limit.
	Files int
	// Memory is how many bytes the broker may use: its memory budgets are derived from it, unless Properties set them. Default: the
	// limit of the process's cgroup, if there is one. Negative: no limit. The broker never changes the Go runtime's memory limit.
	Memory int64

	// NodeID is the broker's ID, 1 by default. A data directory keeps the ID that it was created with.
	NodeID int32
	// ClusterID pins the broker to an existing cluster. It then refuses a data directory of another cluster, and with an empty one
	// never creates a cluster. If it is not among the Peers, it joins through them.
	ClusterID string
	// Rack is the broker's rack. Replicas are spread across racks, and consumers may fetch from their own.
	Rack string
	// Machine names the machine within the rack, if several brokers share one. Replicas are spread across machines.
	Machine string
	// Peers are all three or five brokers of a cluster, including this one, and must be the same on each. Empty means a single
	// broker.
	Peers []Peer
	// PeerListen is the HOST:PORT for the other brokers. Default: this broker's entry in Peers.
	PeerListen string
	// PeerAdvertise is the HOST:PORT at which other brokers reach PeerListen behind NAT or a port mapping. Default: this broker's
	// entry in Peers, or PeerListen.
	PeerAdvertise string
	// Secret is a shared secret that authenticates the brokers to each other. A cluster that spans machines needs it or
	// Certificates.
	Secret []byte
	// Certificates enable mTLS between brokers.
	Certificates Certificates
	// PeerTransition accepts brokers that still have other credentials, so that a rolling restart can change Secret or
	// introduce Certificates. A second rolling restart removes it.
	PeerTransition PeerTransition

	// HTTP configures the server for metrics, health checks and the HTTP APIs. It is off by default.
	HTTP HTTP
	// APIs configures the Schema Registry, the REST proxy, the record endpoints and the console.
	APIs APIs

	// Tune modifies the node's configuration and host interface just before startup, for settings without a field here: sizes for
	// experiments, or a network or disk with injected faults. Both types change between releases.
	Tune func(*node.Config, *host.Host)
}

// HTTP configures a broker's HTTP server, which serves /metrics, /healthz, /readyz and the [APIs]. It responds from the beginning of
// [Start], while the broker recovers or waits for its peers, until [Broker.Close] or [Broker.Stop] returns.
//
// The broker configs millrace.http.keystore.location and millrace.http.login.file enable TLS, and basic authentication for metrics.
type HTTP struct {
	// Listen is the HOST:PORT to listen on. Port 0 chooses a free one, which [Broker.HTTPURL] reports. Empty disables the server.
	Listen string
	// Optional starts the broker without the server, with a warning, if Listen is unavailable.
	Optional bool
	// Open allows metrics on an address that other machines can reach, without HTTP authentication, although Kafka clients must
	// authenticate. Start otherwise rejects that, because metrics reveal the names of topics, groups and clients.
	Open bool
	// Profiles, if not nil, handles /debug/pprof/; use the handlers of net/http/pprof. It is ignored if other machines can reach
	// the address and TLS is its only protection, unless Open is set.
	Profiles http.Handler
}

// APIs configures the HTTP APIs, which are served on HTTP.Listen and on the addresses here. If Kafka clients must authenticate, or
// there is an authorizer, every request needs a user of the cluster, and TLS unless it comes from this machine.
type APIs struct {
	// Registry is a HOST:PORT for the Schema Registry alone, and REST one for the REST proxy and the record endpoints. Port 0 chooses a
	// free one, which [Broker.RegistryURL] and [Broker.RESTURL] report. Neither needs HTTP.Listen.
	Registry, REST string
	// OnHTTP says whom HTTP.Listen serves the APIs: "on" everyone, "off" nobody. The default, "auto", is everyone if users must
	// authenticate, and otherwise only clients on this machine.
	OnHTTP string
	// Console is "on" (the default), "read" for a console that changes nothing, or "off". The console needs the
	// import of millrace/drivers/console. Without that, Start refuses "on" and "read", and if Console is empty,
	// the console's address shows the import line.
	Console string
	// Hosts are further names that a request's Host header may have, such as "kafka.example.com", "*.example.com" or "*". The check
	// protects against DNS rebinding.
	Hosts []string
	// Origins are the web origins, such as "https://app.example.com", whose pages may call the APIs (CORS).
	Origins []string
	// PublicURL is where clients reach the APIs and the console through a reverse proxy, such as "https://example.com/kafka".
	PublicURL string
}

// Peer is a broker of a cluster, and the HOST:PORT at which the others reach it.
type Peer struct {
	Node int32
	Addr string
}

// PeerTransition lists what a broker accepts from other brokers besides its own credentials. The zero value accepts nothing else.
type PeerTransition struct {
	// PreviousSecret, if not empty, is accepted besides Options.Secret.
	PreviousSecret []byte
	// NoSecret accepts brokers that have no secret.
	NoSecret bool
	// Plaintext accepts brokers that have no certificates, over unencrypted connections.
	Plaintext bool
}

// Certificates are the paths of PEM files. A certificate names its broker: "node-1" for ID 1. New connections use the files'
// current contents.
type Certificates struct {
	Certificate, Key string // of this broker
	Authority        string // the CA, which must sign peer certificates only
	// Read reads a file; nil is os.ReadFile.
	Read func(name string) ([]byte, error)
}

// Topic describes a topic to create.
type Topic struct {
	Name string
	// Partitions and Replicas default to the broker's configs if 0: normally one partition, and up to three replicas.
	Partitions int32
	Replicas   int16
	// Configs have Kafka's names, such as "cleanup.policy".
	Configs map[string]string
}
