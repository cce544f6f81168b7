package store

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

// A node with an empty directory sends a join request to any broker, as a guest that may do nothing else. The catalog
// admits its directory and assigns its replica number. The node writes that to its meta file and then starts like an
// existing member; only then does it talk to Raft.

// JoinOptions configure how a node joins an existing cluster.
type JoinOptions struct {
	// Node is the node id; -1 lets the cluster assign one.
	Node int32
	// ClusterID, if not empty, is the only cluster that the node may join.
	ClusterID string
	// Through returns peer addresses of the cluster's brokers. It is not called if the directory already belongs to a
	// cluster.
	Through func() ([]peer.Address, error)
	// Listen is the address of the peer listener; port 0 chooses a free port. Host is this machine's name, which is
	// advertised in place of a wildcard address. The default of Listen is a free port on Host, or on the loopback
	// address if all other brokers use that.
	Listen, Host string
	// Advertise is the address that peers dial, if it differs from Listen.
	Advertise string
	Secret    []byte
	// Transport is Options.PeerTransport.
	Transport  host.Transport
	Transition peer.Transition
	Cancel     *host.Future[struct{}]
	Knows      level.Level
	// admitted, if not nil, is called with each authenticated handshake that the guest accepts. It must not block.
	admitted func(peer.Hello)
}

// joinRequest is the JSON request of a node that wants to join.
type joinRequest struct {
	Version   int         `json:"version"`
	Node      int32       `json:"node"`
	Directory string      `json:"directory"`
	Peer      string      `json:"peer"`
	Knows     level.Level `json:"knows"`
}

// joinResponse is the JSON response to a joinRequest.
type joinResponse struct {
	// Refused is the reason why the node cannot join. If it is set, the other fields are empty.
	Refused     string                   `json:"refused,omitempty"`
	Node        int32                    `json:"node"`
	Replica     uint64                   `json:"replica"`
	Cluster     string                   `json:"cluster"`
	Generation  uint64                   `json:"generation"`
	Level       level.Level              `json:"level"`
	Controllers []datadir.MetaController `json:"controllers"`
	Peers       []datadir.MetaPeer       `json:"peers"`
}

// Join registers a data directory as a new broker of a cluster and returns its node id; Open then starts it. A
// directory that already belongs to a cluster is left unchanged.
func Join(h host.Host, o JoinOptions) (int32, error) {
	identity, lock, err := datadir.OpenGuest(h, o.Node)
	if err != nil || identity.Formed() {
		if lock != nil {
			lock.Close()
		}
		return identity.Node, err
	}
	defer lock.Close()
	through, err := o.Through()
	if err != nil {
		return 0, err
	}
	addr, err := o.peerAddress(h, through)
	if err != nil {
		return 0, err
	}
	a, err := requestJoin(h, &identity, &o, through, addr, host.Never)
	if err != nil {
		return 0, err
	}
	if err := a.applyTo(&identity, addr); err != nil {
		return 0, err
	}
	if err := datadir.WriteMeta(h.Disk, identity); err != nil {
		return 0, err
	}
	h.Log.Info("joined the cluster", "cluster", a.Cluster, "node", a.Node)
	return a.Node, nil
}

// peerAddress returns the peer address that the node advertises when it joins through these brokers.
func (o *JoinOptions) peerAddress(h host.Host, through []peer.Address) (string, error) {
	listen := o.Listen
	if listen == "" {
		listen = anyPort
		if slices.ContainsFunc(through, func(p peer.Address) bool { return !peer.Loopback(p.Addr) }) {
			listen = reachable(":0", o.Host)
		}
	}
	listener, err := transportOrDefault(h, o.Transport).Listen(listen)
	if err != nil {
		return "", fmt.Errorf("listen for peers on %s: %w", listen, err)
	}
	addr := cmp.Or(o.Advertise, reachable(listener.Addr(), o.Host))
	listener.Close()
	if o.Transition.Open(o.Secret, o.Transport != nil) && !peer.Loopback(addr) {
		return "", fmt.Errorf("peer address %s is reachable from other machines: "+
			"configure a cluster secret or peer certificates on all nodes", addr)
	}
	return addr, nil
}

// request returns the join request of a node that advertises the peer address addr.
func (o *JoinOptions) request(node int32, directory catalog.ID, addr string) joinRequest {
	return joinRequest{Version: introductionVersion, Node: node, Directory: directory.String(), Peer: addr, Knows: cmp.Or(o.Knows, level.Newest)}
}

// applyTo fills in an identity from a successful join response. addr is this node's peer address.
func (a *joinResponse) applyTo(i *datadir.Identity, addr string) (err error) {
	if a.Level < level.Oldest {
		return datadir.OldClusterError(a.Level)
	}
	if i.Controllers, err = datadir.ControllersFromMeta(a.Controllers); err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	i.Node, i.ClusterID, i.Replica, i.Level, i.Generation = a.Node, a.Cluster, a.Replica, a.Level, a.Generation
	for _, p := range a.Peers {
		if p.Node != a.Node {
			i.Peers = append(i.Peers, peer.Address{Node: p.Node, Addr: p.Address})
		}
	}
	i.Peers = append(i.Peers, peer.Address{Node: a.Node, Addr: addr})
	return nil
}

// rejoin asks the bootstrapped peers to readmit this node, whose previous directory was declared lost and which
// restarts with its original peer list. reason is the rejection derived from their bootstrap responses. Those may be
// stale, so it is returned only if the catalog also rejects the node or there is no peer to ask. undecided is set while
// the catalog cannot decide.
func (m *membership) rejoin(identity *datadir.Identity, f *bootstrap, reason error) (undecided, refused error) {
	s := m.set
	request, err := json.Marshal(joinRequest{
		Version: introductionVersion, Node: identity.Node, Directory: identity.Directory.String(), Peer: m.address,
		Knows: s.o.Knows,
	})
	if err != nil {
		return nil, reason
	}
	for _, node := range f.peers {
		a := f.responses[node]
		if len(a.controllers) == 0 {
			continue
		}
		if s.cancelled() {
			return nil, background.ErrStopped
		}
		response, err := s.peers.Call(node, peercall.Admit, request, s.peers.Deadline(2*proposalTimeout))
		switch {
		case err == nil:
			admission, err := readJoinResponse(node, response)
			if err != nil {
				return nil, fmt.Errorf("%w; the cluster refused to readmit the node: %w", reason, err)
			}
			return nil, admission.applyTo(identity, m.address)
		case f.checkMember(a) != nil:
			undecided = err
		}
	}
	if undecided == nil {
		return nil, reason
	}
	return undecided, nil
}

// readJoinResponse decodes and releases a join response. It returns a rejection as an error.
func readJoinResponse(node int32, response *host.Buffer) (*joinResponse, error) {
	defer response.Release()
	a := new(joinResponse)
	if err := json.Unmarshal(response.Bytes(), a); err != nil {
		return nil, fmt.Errorf("decode the response of node %d: %w", node, err)
	}
	if a.Refused != "" {
		return nil, errors.New(a.Refused)
	}
	return a, nil
}

func transportOrDefault(h host.Host, t host.Transport) host.Transport {
	if t != nil {
		return t
	}
	return h.Transport
}

// guestNode returns the node id for a guest's handshake. It is negative, and so never that of a broker.
func guestNode(i *datadir.Identity) int32 {
	if i.Node >= 0 {
		return ^i.Node
	}
	sum := sha256.Sum256(i.Directory[:])
	return -int32(binary.LittleEndian.Uint32(sum[:])>>2) - 1<<30
}

// requestJoin sends a join request to each broker in turn, until one responds or the deadline passes.
func requestJoin(
	h host.Host, identity *datadir.Identity, o *JoinOptions, through []peer.Address, addr string, deadline host.Instant,
) (*joinResponse, error) {
	g, err := dialAsGuest(h, identity, o, through)
	if err != nil {
		return nil, err
	}
	defer g.links.Close()
	request, err := json.Marshal(o.request(identity.Node, identity.Directory, addr))
	if err != nil {
		return nil, fmt.Errorf("encode join request: %w", err)
	}
	w := h.Tasks.NewWaiter()
	if o.Cancel != nil {
		o.Cancel.Watch(w)
		defer o.Cancel.Unwatch(w)
	}
	// Concurrent joins are admitted one at a time, so temporary errors are normal. Only one that persists is logged as
	// a warning.
	lastError := "no broker responded"
	for remind := h.Clock.Now().Add(remindEvery); h.Clock.Now() < deadline; {
		for _, p := range g.dialled(h.Clock.Now()) {
			response, err := g.links.Call(p.Node, peercall.Admit, request, min(deadline, h.Clock.Now().Add(2*proposalTimeout)))
			if err != nil {
				if errors.Is(err, peer.ErrServed) {
					lastError = fmt.Sprintf("broker %d: %v", p.Node, err)
					h.Log.Info("broker cannot admit this node yet; retrying", "broker", p.Node, "reason", err)
				}
				continue
			}
			return readJoinResponse(p.Node, response)
		}
		reason, final := g.verdict(h.Clock.Now())
		if final {
			return nil, fmt.Errorf("the cluster rejected the join request: %s", reason)
		}
		lastError = cmp.Or(reason, lastError)
		if now := h.Clock.Now(); now >= remind {
			remind = now.Add(remindEvery)
			h.Log.Warn("still waiting for a broker to admit this node", "peers", through, "reason", lastError)
		}
		w.WaitUntil(h.Clock.Now().Add(askEvery))
		if isSet(o.Cancel) {
			return nil, background.ErrStopped
		}
	}
	return nil, errors.New(lastError)
}
