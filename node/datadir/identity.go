package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	// MetaName is the file with the Identity.
	MetaName      = "meta"
	metaTemporary = MetaName + temporarySuffix
	// temporarySuffix marks the next content of a file while it is being written.
	temporarySuffix = ".new"
	// LockName is the file that the running broker locks.
	LockName = "lock"
	// The format versions of the data directory. Format 1 supported only single-node clusters; format 3 adds the
	// feature level.
	formatWithoutLevel = 2
	directoryFormat    = 3
	maxMetaBytes       = 1 << 16
)

var (
	// ErrOtherOwner means that a data directory belongs to another node or cluster than the configured one, whose name follows.
	ErrOtherOwner = errors.New("the data directory belongs to")
	// ErrSingleNode means that the directory of a single node was started with peers.
	ErrSingleNode = errors.New("the data directory belongs to a single-node cluster")
)

// Identity is the content of the file "meta" in a data directory.
type Identity struct {
	// ClusterID is Kafka's cluster id, 22 characters of base64; empty until the cluster is formed.
	ClusterID string
	// Node is the node that the directory belongs to.
	Node int32
	// Directory is the random id that the directory got at its first use.
	Directory catalog.ID
	// Boots counts the starts on this directory, including the current one. It is durable before any peer sees it.
	Boots uint64
	// Incarnation is a random id of the current start. It is not stored in the file.
	Incarnation catalog.ID
	// Controllers are the replicas of the catalog, in order of node ids, once the cluster is formed.
	Controllers []catalog.Member
	// Level is the last feature level that this node recorded. Generation is the cluster's generation; 0 below level 2.
	Level      level.Level
	Generation uint64
	// Replica is this directory's replica number in the catalog shard, and Peers are the last known peer addresses.
	// Both are set only once the membership has changed since bootstrap. Controllers may then be stale.
	Replica uint64
	Peers   []peer.Address
	// Used is set once the directory may hold votes or acknowledged records. A missing WAL is then an error.
	Used bool
}

// Formed reports whether the directory belongs to a cluster.
func (i *Identity) Formed() bool { return len(i.Controllers) > 0 }

// Controller finds the catalog's replica on a node.
func (i *Identity) Controller(node int32) (catalog.Member, bool) {
	at := slices.IndexFunc(i.Controllers, func(m catalog.Member) bool { return m.Node == node })
	if at < 0 {
		return catalog.Member{}, false
	}
	return i.Controllers[at], true
}

// Nodes returns the node ids of Controllers.
func (i *Identity) Nodes() []int32 {
	var nodes []int32
	for _, m := range i.Controllers {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// meta is the JSON form of an Identity.
type meta struct {
	Format      int              `json:"format"`
	ClusterID   string           `json:"cluster.id"`
	Node        int32            `json:"node.id"`
	Directory   string           `json:"directory.id"`
	Boots       uint64           `json:"boots"`
	Controllers []MetaController `json:"controllers"`
	Used        bool             `json:"used"`
	Level       level.Level      `json:"level,omitempty"`
	Generation  uint64           `json:"generation,omitempty"`
	Replica     uint64           `json:"replica,omitempty"`
	Peers       []MetaPeer       `json:"peers,omitempty"`
}

// MetaPeer is the peer address of a node.
type MetaPeer struct {
	Node    int32  `json:"node.id"`
	Address string `json:"address"`
}

// PeersToMeta returns the JSON form of peer addresses.
func PeersToMeta(peers []peer.Address) []MetaPeer {
	var out []MetaPeer
	for _, p := range peers {
		out = append(out, MetaPeer{p.Node, p.Addr})
	}
	return out
}

// MetaController is one replica of the catalog.
type MetaController struct {
	Node      int32  `json:"node.id"`
	Directory string `json:"directory.id"`
	Replica   uint64 `json:"replica"`
}

// ControllersToMeta returns the JSON form of the catalog's replicas.
func ControllersToMeta(members []catalog.Member) []MetaController {
	var out []MetaController
	for _, m := range members {
		out = append(out, MetaController{Node: m.Node, Directory: m.Directory.String(), Replica: m.Replica})
	}
	return out
}

// ControllersFromMeta validates and reverses ControllersToMeta.
func ControllersFromMeta(controllers []MetaController) ([]catalog.Member, error) {
	var out []catalog.Member
	for _, c := range controllers {
		directory, err := catalog.ParseID(c.Directory)
		if err != nil {
			return nil, fmt.Errorf("the data directory of controller %d: %w", c.Node, err)
		}
		if c.Replica == 0 || (len(out) > 0 && out[len(out)-1].Node >= c.Node) {
			return nil, fmt.Errorf("controller %d is out of order", c.Node)
		}
		out = append(out, catalog.Member{Node: c.Node, Directory: directory, Replica: c.Replica, Generation: 1})
	}
	return out, nil
}

// CreateCluster fills in the identity for a new cluster at the given feature level. It generates a cluster id if
// clusterID is empty.
func (i *Identity) CreateCluster(h host.Host, clusterID string, controllers []catalog.Member, at level.Level) error {
	if clusterID == "" {
		id, err := NewID(h)
		if err != nil {
			return err
		}
		clusterID = id.String()
	}
	slices.SortFunc(controllers, func(a, b catalog.Member) int { return cmp.Compare(a.Node, b.Node) })
	for n := range controllers {
		controllers[n].Replica, controllers[n].Generation = uint64(n+1), 1
	}
	i.ClusterID, i.Controllers, i.Level, i.Generation = clusterID, controllers, at, 1
	return nil
}

// NewID returns a random id.
func NewID(h host.Host) (id catalog.ID, err error) {
	if _, err := io.ReadFull(h.Secure, id[:]); err != nil {
		return id, fmt.Errorf("generate an id: %w", err)
	}
	return id, nil
}

// ReadMeta reads the identity of a data directory. The error wraps host.ErrNotExist if it has none.
func ReadMeta(d host.Disk) (Identity, error) {
	f, err := d.Open(MetaName, host.Mode{ReadOnly: true})
	if err != nil {
		return Identity{}, fmt.Errorf("open %q in the data directory: %w", MetaName, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return Identity{}, fmt.Errorf("read %q in the data directory: %w", MetaName, err)
	}
	b := make([]byte, min(size, maxMetaBytes))
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return Identity{}, fmt.Errorf("read %q in the data directory: %w", MetaName, err)
	}
	var m meta
	if err := json.Unmarshal(b, &m); err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt (%v): restore it from a backup",
			MetaName, err)
	}
	if m.Format < 1 || m.Format > directoryFormat {
		return Identity{}, fmt.Errorf("the data directory has format %d, but this release supports formats up to %d only: "+
			"use the release that wrote it, or a newer one", m.Format, directoryFormat)
	}
	id, err := catalog.ParseID(m.Directory)
	if err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt: directory.id: %w", MetaName, err)
	}
	identity := Identity{
		ClusterID: m.ClusterID, Node: m.Node, Directory: id, Boots: m.Boots, Used: m.Used,
		Level: max(m.Level, level.One), Generation: m.Generation, Replica: m.Replica,
	}
	for _, p := range m.Peers {
		identity.Peers = append(identity.Peers, peer.Address{Node: p.Node, Addr: p.Address})
	}
	if m.Format == 1 {
		identity.Controllers = []catalog.Member{{Node: m.Node, Directory: id, Replica: 1, Generation: 1}}
		return identity, nil
	}
	if identity.Controllers, err = ControllersFromMeta(m.Controllers); err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt: %w", MetaName, err)
	}
	return identity, nil
}

// WriteMeta replaces the file durably: a crash leaves the old one or the new one.
func WriteMeta(d host.Disk, identity Identity) error {
	m := meta{
		Format: formatWithoutLevel, ClusterID: identity.ClusterID, Node: identity.Node, Directory: identity.Directory.String(),
		Boots: identity.Boots, Controllers: ControllersToMeta(identity.Controllers), Used: identity.Used,
	}
	if identity.Formed() { // every release can take over a directory that has no cluster yet
		m.Format, m.Level, m.Generation = directoryFormat, identity.Level, identity.Generation
		m.Replica, m.Peers = identity.Replica, PeersToMeta(identity.Peers)
	}
	b, err := json.MarshalIndent(m, "", "  ")
	if err == nil {
		err = ReplaceMeta(d, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %q in the data directory: %w", MetaName, err)
	}
	return nil
}

// ReplaceMeta durably replaces the bytes of the meta file.
func ReplaceMeta(d host.Disk, b []byte) error { return ReplaceFile(d, MetaName, b) }

// ReadFile reads a whole file.
func ReadFile(d host.Disk, name string) ([]byte, error) {
	f, err := d.Open(name, host.Mode{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, size)
	_, err = io.ReadFull(io.NewSectionReader(f, 0, size), b)
	return b, err
}

// ReplaceFile writes a small file durably: a crash leaves the old one or the new one.
func ReplaceFile(d host.Disk, name string, b []byte) error {
	temporary := name + temporarySuffix
	if err := d.Remove(temporary); err != nil && !errors.Is(err, host.ErrNotExist) {
		return err
	}
	f, err := d.Create(temporary, int64(len(b)), host.Mode{})
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.WriteAt(0, b); err != nil {
		return err
	}
	// Sync before the rename, or a power loss could leave an empty file.
	if err := f.Sync(); err != nil {
		return err
	}
	if err := d.Rename(temporary, name); err != nil {
		return err
	}
	// Until the directory is synced, a power loss can undo the rename, although peers have seen the new identity.
	return d.SyncDir(ParentOf(name))
}

// ParentOf returns the directory of a name, as a host.Disk calls it.
func ParentOf(name string) string {
	if dir := path.Dir(name); dir != "." {
		return dir
	}
	return ""
}

// Hello returns what the node sends in the handshake of a peer connection.
func (i *Identity) Hello() peer.Hello {
	return peer.Hello{Cluster: i.ClusterID, Node: i.Node, Directory: i.Directory, Incarnation: i.Incarnation, Boots: i.Boots}
}

// NodeOf returns the node that a data directory belongs to; false when it belongs to none yet.
func NodeOf(d host.Disk) (int32, bool) {
	identity, err := ReadMeta(d)
	return identity.Node, err == nil && identity.Node >= 0
}

// Unnamed is the default of Options.DataDir.
const Unnamed = "the data directory"
