package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// ClientRackNetworks is the broker config that maps the addresses of clients to racks.
const ClientRackNetworks = "client.rack.networks"

var zoneKeys = []Key{
	{Name: ClientRackNetworks, Kind: List, Removes: Never, Default: "", Fixed: true, unlisted: true, check: rackNetworks,
		Doc: "Racks of clients by address, as RACK=CIDR, for the traffic that millrace zones counts. The longest matching prefix applies. " +
			"It needs broker.rack, and does not affect the replica that a consumer reads."},
}

// RackNetwork is an element of ClientRackNetworks.
type RackNetwork struct {
	Rack    string
	Network netip.Prefix
}

// ParseRackNetworks parses a value of ClientRackNetworks, and returns the longest prefixes first.
func ParseRackNetworks(value string) ([]RackNetwork, error) {
	var all []RackNetwork
	for _, element := range split(value) {
		rack, cidr, _ := strings.Cut(element, "=")
		rack = trim(rack)
		network, err := netip.ParsePrefix(trim(cidr))
		if err != nil || rack == "" || network.Addr().Is4In6() {
			return nil, fmt.Errorf("%q is not RACK=CIDR, such as eu-west-1a=10.0.0.0/20", element)
		}
		network = network.Masked()
		if slices.ContainsFunc(all, func(n RackNetwork) bool { return n.Network == network }) {
			return nil, fmt.Errorf("the network %s is listed twice", network)
		}
		all = append(all, RackNetwork{rack, network})
	}
	slices.SortStableFunc(all, func(a, b RackNetwork) int { return b.Network.Bits() - a.Network.Bits() })
	return all, nil
}

func rackNetworks(_ *Key, value string) (shown, why string) {
	if _, err := ParseRackNetworks(value); err != nil {
		return value, err.Error()
	}
	return "", ""
}
