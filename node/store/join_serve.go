package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
)

// serveAdmit serves a join request.
func (h handler) serveAdmit(from int32, request []byte) ([]byte, error) {
	var q joinRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode join request: %w", err)
	}
	directory, err := catalog.ParseID(q.Directory)
	if err != nil {
		return nil, fmt.Errorf("decode join request: %w", err)
	}
	a, err := h.set.membership.admitBroker(&q, directory, guest(from))
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// admitBroker decides a join request of a new or returning node. An error is temporary; a rejection is part of the
// response.
func (m *membership) admitBroker(q *joinRequest, directory catalog.ID, guest bool) (*joinResponse, error) {
	s := m.set
	if _, ready := s.shards.Load().Get(0); !ready {
		return nil, errors.New("this node is still starting")
	}
	// Without a read index, the checks below could use a stale image.
	if _, code := s.ReadCatalog(s.peers.Deadline(proposalTimeout)); code != wire.ErrNone {
		return nil, errors.New("no active controller")
	}
	if refused := s.refuseLevel(catalog.AdmitBroker{}); refused != nil {
		return &joinResponse{Refused: refused.Message}, nil
	}
	if !guest {
		// Repeat the handshake check: the connection may have been accepted before this node belonged to a cluster.
		if err := admit(s.cluster.self.Load(), s.o.peerNodes(), s.Catalog(),
			peer.Hello{Node: q.Node, Directory: directory, Boots: math.MaxUint64}); err != nil {
			return &joinResponse{Refused: err.Error()}, nil
		}
	}
	if refusal := s.joinRefusal(s.Catalog(), q, directory); refusal != "" {
		return &joinResponse{Refused: refusal}, nil
	}
	if err := s.ignoreClaims(); err != nil {
		return nil, err
	}
	r := s.Change(catalog.AdmitBroker{Node: q.Node, Directory: directory, Peer: q.Peer},
		s.peers.Deadline(proposalTimeout))
	switch r.Error {
	case wire.ErrNone:
	case wire.ErrDuplicateBrokerRegistration:
		if q.Node >= 0 {
			r.Message += fmt.Sprintf("; if the disk of node %d is lost, see `%s %d`", q.Node, datadir.ReplaceCommand, q.Node)
		}
		return &joinResponse{Refused: r.Message}, nil
	default:
		return nil, fmt.Errorf("%v: %s", r.Error, r.Message)
	}
	image := s.Catalog()
	i := slices.IndexFunc(image.Controllers, func(c catalog.Member) bool { return c.Directory == directory })
	if i < 0 { // the directory was declared lost right after its admission
		return nil, errors.New("the broker was admitted and removed again")
	}
	own := image.Controllers[i]
	return &joinResponse{
		Node: own.Node, Replica: own.Replica, Cluster: image.ClusterID, Generation: image.Generation, Level: image.Level(),
		Controllers: datadir.ControllersToMeta(m.replicasWith(own)), Peers: datadir.PeersToMeta(m.allPeers()),
	}, nil
}

// joinRefusal returns why the configuration or the release of a node keeps it from joining, or "".
func (s *Set) joinRefusal(image *catalog.Image, q *joinRequest, directory catalog.ID) string {
	wildcardNode := int32(-1)
	for _, b := range image.Brokers.All {
		for _, l := range b.Listeners {
			if ip, err := netip.ParseAddr(l.Host); err == nil && ip.IsUnspecified() {
				wildcardNode = b.Node
			}
		}
	}
	admitted := slices.ContainsFunc(image.Controllers, func(c catalog.Member) bool { return c.Directory == directory })
	switch {
	case wildcardNode >= 0 && !admitted:
		return fmt.Sprintf("broker %d advertises a wildcard address, "+
			"which clients of the other brokers cannot connect to: restart it with --advertise HOST:PORT", wildcardNode)
	case q.Knows < image.Level():
		return fmt.Sprintf("the cluster is at feature level %d, "+
			"but this release supports levels up to %d only: use a newer release", image.Level(), q.Knows)
	case s.o.RefuseJoins && !admitted:
		return "clients of this cluster must authenticate, so brokers must too: " +
			"start all of them with --secret-file or --peer-certificate"
	case s.o.PeerTransition.Open(s.o.Secret, s.o.PeerTransport != nil) && !peer.Loopback(q.Peer):
		return fmt.Sprintf("the peer address of the new node, %s, is not a loopback address, "+
			"and the cluster has neither a secret nor certificates", q.Peer)
	}
	return ""
}

// replicasWith returns the catalog's replicas including own, sorted by node.
func (m *membership) replicasWith(own catalog.Member) []catalog.Member {
	members := newestMembers(m.set.catalog.Members())
	i := slices.IndexFunc(members, func(c catalog.Member) bool { return c.Node >= own.Node })
	if i < 0 {
		return append(members, own)
	}
	if members[i].Node == own.Node {
		members[i] = own
		return members
	}
	return slices.Insert(members, i, own)
}
