package millrace

import (
	"log/slog"
	"net/http"

	"millrace/node"
	"millrace/node/host"
)

// Options say how a broker runs. The zero value is a broker on a free port of 127.0.0.1 with temporary data.
type Options struct {
	// Dir is the data directory, made if missing. One broker at a time may use it. By default it is the log.dirs of
	// Properties. Without either the data lies in a temporary directory, which the end of the broker removes.
	Dir string
	// Listen is the HOST:PORT for Kafka clients. Port 0 chooses a free one, which Addr tells. Default: 127.0.0.1:0, or the
	// listeners of Properties.
	Listen string
	// Advertise is the HOST:PORT that clients are told to connect to. By default it is the address by which each of them
	// came. It is needed where something between them and the broker translates addresses.
	Advertise string
	// Properties are broker configs under Kafka's names, as in a server.properties file. Topics take their defaults from
	// them: that of retention.ms is log.retention.ms. Values may refer to files and to the environment through config.providers.
	Properties map[string]string
	// Log takes what the broker has to say. Nil discards it.
	Log *slog.Logger
	// Files bounds the file descriptors that the broker uses. Default: as many as the process may open.
	Files int
	// Memory is how many bytes the broker may use: its memory budgets are derived from it, unless Properties set them. Default: the
	// limit of the process's cgroup, if there is one. Negative: no limit. The broker never changes the Go runtime's memory limit.
	Memory int64

	// NodeID is the broker's id, 1 by default. A data directory belongs to the id that it was made with.
	NodeID int32
	// Rack is where the broker stands. Replicas are placed in different racks, and consumers may read from their own.
	Rack string
	// Machine names the machine below the rack, when several brokers run on it: replicas are placed on different ones.
	Machine string
	// Peers are all brokers of a cluster, this one among them: three or five, the same on each. None is a broker alone.
	Peers []Peer
	// PeerListen is the HOST:PORT for the other brokers. Default: this broker's entry in Peers.
	PeerListen string
	// PeerAdvertise is the HOST:PORT at which the other brokers reach that, where something between them translates addresses.
	// Default: this broker's entry in Peers, or PeerListen.
	PeerAdvertise string
	// Secret is what all brokers of the cluster know and nobody else. Brokers on several machines need it, or Certificates.
	Secret []byte
	// Certificates encrypt the connections between brokers.
	Certificates Certificates

	// HTTP configures the server for metrics and health checks. It is off by default.
	HTTP HTTP

	// Tune changes the broker's configuration and its world right before the start, for what has no field here: sizes for
	// experiments, a network or a disk with faults. The two types change between releases.
	Tune func(*node.Config, *host.Host)
}

// HTTP configures a broker's HTTP server, which serves /metrics, /healthz and /readyz. The server responds from the beginning of
// [Start], while the broker recovers or waits for its peers, until [Broker.Close] or [Broker.Stop] returns.
//
// The broker configs millrace.http.login.file and millrace.http.keystore.location enable basic authentication and TLS.
type HTTP struct {
	// Listen is the HOST:PORT to listen on. Port 0 chooses a free one, which [Broker.HTTPURL] reports. Empty disables the server.
	Listen string
	// Optional starts the broker without the server, with a warning, if Listen is unavailable.
	Optional bool
	// Open allows an address that other machines can reach, without HTTP authentication, although Kafka clients must
	// authenticate. Start otherwise rejects that, because metrics reveal the names of topics, groups and clients.
	Open bool
	// Profiles, if not nil, handles /debug/pprof/; use the handlers of net/http/pprof. It is ignored if other machines can reach
	// the address and TLS is its only protection, unless Open is set.
	Profiles http.Handler
}

// Peer is a broker of a cluster, and the HOST:PORT at which the others reach it.
type Peer struct {
	Node int32
	Addr string
}

// Certificates are the names of PEM files. A certificate names its broker: "node-1" is the one with id 1.
type Certificates struct {
	Certificate, Key string // of this broker
	Authority        string // has signed the certificates of all brokers, and nothing else
	// Read reads a file; nil is os.ReadFile.
	Read func(name string) ([]byte, error)
}

// Topic is a topic to be made.
type Topic struct {
	Name string
	// Partitions and Replicas are those of the broker's properties when 0: one partition, and up to three replicas.
	Partitions int32
	Replicas   int16
	// Configs have Kafka's names, such as "cleanup.policy".
	Configs map[string]string
}
