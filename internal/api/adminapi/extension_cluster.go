package adminapi

// The values of the tagged field with which UnregisterBroker declares the broker's data directory lost.
const (
	// GoneForReplace keeps the broker registered, so that it can return with an empty directory.
	GoneForReplace = 1
	// GoneForGood also unregisters the broker.
	GoneForGood = 2
)

// ClusterDetails is what DescribeCluster returns as JSON when the request has DetailsTag.
type ClusterDetails struct {
	// Version is the release of the responding broker. The cluster metadata does not record those of the others.
	Version string          `json:"version"`
	Brokers []BrokerDetails `json:"brokers"`
	// Registry is where the responding broker serves the Schema Registry, or nil.
	Registry *RegistryAddress `json:"registry,omitempty"`
}

// RegistryAddress lets a client find a broker's Schema Registry, and recognize it before sending credentials.
type RegistryAddress struct {
	// URLs have the addresses that the server is bound to, so a host may be unspecified or loopback.
	URLs []string `json:"urls"`
	// Instance is a random name of the HTTP server, which it also sends when it asks for credentials.
	Instance string `json:"instance"`
}

// InstanceHeader is the header of a 401 response that holds RegistryAddress.Instance.
const InstanceHeader = "Millrace-Instance"

// StaleHeader is the header of a response of the Schema Registry that may lack acknowledged changes.
const StaleHeader = "Millrace-Stale"

// BrokerDetails is what the cluster metadata records about a broker beyond Kafka's protocol.
type BrokerDetails struct {
	Broker int32 `json:"broker"`
	// Peer is its inter-broker address, or empty if it has none.
	Peer     string `json:"peer,omitempty"`
	Draining bool   `json:"draining"`
}

// DiskStatus is the state of the disk, in a tagged field of DescribeLogDirs.
type DiskStatus struct {
	// Full is set while produce requests are rejected for lack of space.
	Full bool `json:"full"`
	// FullWAL is the WAL's directory, if the space is lacking on a volume that only the WAL uses.
	FullWAL string `json:"fullWal,omitempty"`
	// FullInodes is the broker's directory on a volume that lacks inodes.
	FullInodes string `json:"fullInodes,omitempty"`
}
