package relay

import (
	"net"
	"strconv"

	"millrace/net/wire"
)

// readdress returns a response in which the relay's addresses replace the brokers'.
func (r *Relay) readdress(h wire.RequestHeader, frame []byte) ([]byte, error) {
	if !namesBrokers[h.APIKey] {
		return frame, nil
	}
	_, m, err := wire.DecodeResponse(frame[wire.FrameSizeBytes:], h.APIKey, h.APIVersion)
	if err != nil {
		return nil, err
	}
	changed := false
	eachAddress(m, func(host *string, port *int32) {
		if own := r.own[net.JoinHostPort(*host, strconv.Itoa(int(*port)))]; own != nil {
			*host, *port, changed = own.IP.String(), int32(own.Port), true
		}
	})
	if !changed {
		return frame, nil
	}
	parts, err := wire.EncodeResponse(nil, h.APIVersion, h.CorrelationID, m)
	return wire.Records{Parts: parts}.Bytes(), err
}

// namesBrokers has the APIs whose responses eachAddress knows.
var namesBrokers = map[int16]bool{
	wire.KeyMetadata: true, wire.KeyDescribeCluster: true, wire.KeyFindCoordinator: true,
	wire.KeyProduce: true, wire.KeyFetch: true, wire.KeyShareFetch: true, wire.KeyShareAcknowledge: true,
}

// eachAddress visits the addresses in a response that a client may connect to.
func eachAddress(m wire.Message, visit func(host *string, port *int32)) {
	switch m := m.(type) {
	case *wire.MetadataResponse:
		for i := range m.Brokers {
			visit(&m.Brokers[i].Host, &m.Brokers[i].Port)
		}
	case *wire.DescribeClusterResponse:
		for i := range m.Brokers {
			visit(&m.Brokers[i].Host, &m.Brokers[i].Port)
		}
	case *wire.FindCoordinatorResponse:
		visit(&m.Host, &m.Port)
		for i := range m.Coordinators {
			visit(&m.Coordinators[i].Host, &m.Coordinators[i].Port)
		}
	case *wire.ProduceResponse:
		for i := range m.NodeEndpoints {
			visit(&m.NodeEndpoints[i].Host, &m.NodeEndpoints[i].Port)
		}
	case *wire.FetchResponse:
		for i := range m.NodeEndpoints {
			visit(&m.NodeEndpoints[i].Host, &m.NodeEndpoints[i].Port)
		}
	case *wire.ShareFetchResponse:
		for i := range m.NodeEndpoints {
			visit(&m.NodeEndpoints[i].Host, &m.NodeEndpoints[i].Port)
		}
	case *wire.ShareAcknowledgeResponse:
		for i := range m.NodeEndpoints {
			visit(&m.NodeEndpoints[i].Host, &m.NodeEndpoints[i].Port)
		}
	}
}
