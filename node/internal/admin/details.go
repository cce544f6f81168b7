package admin

import (
	"encoding/json"

	"millrace/internal/release"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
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

// AnnounceRegistry sets ClusterDetails.Registry. It may be called from any goroutine.
func (s *Service) AnnounceRegistry(at RegistryAddress) { s.registry.Store(&at) }

// BrokerDetails is what the cluster metadata records about a broker beyond Kafka's protocol.
type BrokerDetails struct {
	Broker int32 `json:"broker"`
	// Peer is its inter-broker address, or empty if it has none.
	Peer     string `json:"peer,omitempty"`
	Draining bool   `json:"draining"`
}

// describeDetails adds the details for a principal that may describe the cluster. Others learn only the address of the registry.
func (s *Service) describeDetails(c *core.Request, image *catalog.Image, a *wire.DescribeClusterResponse) {
	d := ClusterDetails{Registry: s.registry.Load()}
	if !c.Authorized(core.OnCluster(access.Describe)) {
		if d.Registry != nil {
			a.MillraceDetails, _ = json.Marshal(d)
		}
		return
	}
	d.Version = release.Version
	peers := s.broker.Store.PeerList()
	for _, b := range image.Brokers.All {
		details := BrokerDetails{Broker: b.Node, Peer: b.Peer, Draining: catalog.Draining(image, b.Node)}
		for _, p := range peers {
			if p.Node == b.Node && details.Peer == "" { // an older release has registered it
				details.Peer = p.Addr
			}
		}
		d.Brokers = append(d.Brokers, details)
	}
	a.MillraceDetails, _ = json.Marshal(d)
}
