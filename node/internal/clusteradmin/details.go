package clusteradmin

import (
	"encoding/json"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/release"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// AnnounceRegistry sets ClusterDetails.Registry. It may be called from any goroutine.
func (s *Service) AnnounceRegistry(at adminapi.RegistryAddress) { s.registry.Store(&at) }

// describeDetails adds the details for a principal that may describe the cluster. Others learn only the address of the registry.
func (s *Service) describeDetails(c *core.Request, image *catalog.Image, a *wire.DescribeClusterResponse) {
	d := adminapi.ClusterDetails{Registry: s.registry.Load()}
	if !c.Authorized(core.OnCluster(access.Describe)) {
		if d.Registry != nil {
			a.MillraceDetails, _ = json.Marshal(d)
		}
		return
	}
	d.Version = release.Version
	peers := s.broker.Store.PeerList()
	for _, b := range image.Brokers.All {
		details := adminapi.BrokerDetails{Broker: b.Node, Peer: b.Peer, Draining: catalog.Draining(image, b.Node)}
		for _, p := range peers {
			if p.Node == b.Node && details.Peer == "" { // an older release has registered it
				details.Peer = p.Addr
			}
		}
		d.Brokers = append(d.Brokers, details)
	}
	a.MillraceDetails, _ = json.Marshal(d)
}
