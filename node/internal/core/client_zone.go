package core

import (
	"fmt"
	"net/netip"

	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/zones"
)

// rackNetworks returns the networks of client.rack.networks.
func (s *Settings) rackNetworks() ([]config.RackNetwork, error) {
	networks, err := config.ParseRackNetworks(s.Static[config.ClientRackNetworks])
	if len(networks) > 0 && s.Config.Rack == "" {
		return nil, fmt.Errorf("%w: %s needs broker.rack or --rack", ErrConfig, config.ClientRackNetworks)
	}
	return networks, err
}

// pathToAddress returns whether a client's address is in this broker's zone, as far as client.rack.networks says.
func (b *Broker) pathToAddress(remote string) zones.Path {
	if len(b.networks) == 0 {
		return zones.UnknownZone
	}
	address, _ := netip.ParseAddr(access.HostOf(remote)) // an invalid address is in no network
	for _, n := range b.networks {
		if n.Network.Contains(address.WithZone("").Unmap()) {
			return b.Store.Zones().PathToZone(n.Rack)
		}
	}
	return zones.UnknownZone
}

// ClientPath returns whether the client is in this broker's zone. rack is the client.rack of the request, or empty. It is
// used only for an address outside client.rack.networks, since a client may name a rack that it is not in.
func (c *Request) ClientPath(rack string) zones.Path {
	if c.Client.path != zones.UnknownZone {
		return c.Client.path
	}
	return c.Broker.Store.Zones().PathToClientRack(rack)
}

// meteredAs says how a request counts as traffic between zones. The zero value does not count.
type meteredAs struct {
	on    bool
	cause zones.Cause
	path  zones.Path
}

// Meter counts the request and its response as traffic between zones. rack is as for ClientPath. The caller holds the frame.
func (c *Request) Meter(cause zones.Cause, rack string) {
	const sizePrefix = 4
	if meter := c.Broker.Store.Zones(); meter != nil && c.Frame != nil {
		c.metered = meteredAs{true, cause, c.ClientPath(rack)}
		meter.Carried(cause, c.metered.path, int64(sizePrefix+len(c.Frame.Bytes())))
	}
}

func (c *Request) meterResponse(parts []host.Part) {
	if !c.metered.on {
		return
	}
	var bytes int64
	for _, part := range parts {
		bytes += part.Size()
	}
	c.Broker.Store.Zones().Carried(c.metered.cause, c.metered.path, bytes)
}
