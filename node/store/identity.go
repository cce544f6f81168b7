package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
)

const (
	metaName      = "meta"
	metaTemporary = metaName + temporarySuffix
	// temporarySuffix marks the next content of a file while it is being written.
	temporarySuffix = ".new"
	lockName        = "lock"
	// The format versions of the data directory. Format 1 supported only single-node clusters; format 3 adds the
	// feature level.
	formatOfLevelOne = 2
	directoryFormat  = 3
	maxMetaBytes     = 1 << 16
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

// formed reports whether the directory belongs to a cluster.
func (i *Identity) formed() bool { return len(i.Controllers) > 0 }

// controller finds the catalog's replica on a node.
func (i *Identity) controller(node int32) (catalog.Member, bool) {
	at := slices.IndexFunc(i.Controllers, func(m catalog.Member) bool { return m.Node == node })
	if at < 0 {
		return catalog.Member{}, false
	}
	return i.Controllers[at], true
}

// nodes returns the node ids of Controllers.
func (i *Identity) nodes() []int32 {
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
	Controllers []metaController `json:"controllers"`
	Used        bool             `json:"used"`
	Level       level.Level      `json:"level,omitempty"`
	Generation  uint64           `json:"generation,omitempty"`
	Replica     uint64           `json:"replica,omitempty"`
	Peers       []metaPeer       `json:"peers,omitempty"`
}

// metaPeer is the peer address of a node.
type metaPeer struct {
	Node    int32  `json:"node.id"`
	Address string `json:"address"`
}

func peersToMeta(peers []peer.Address) []metaPeer {
	var out []metaPeer
	for _, p := range peers {
		out = append(out, metaPeer{p.Node, p.Addr})
	}
	return out
}

// metaController is one replica of the catalog.
type metaController struct {
	Node      int32  `json:"node.id"`
	Directory string `json:"directory.id"`
	Replica   uint64 `json:"replica"`
}

func controllersToMeta(members []catalog.Member) []metaController {
	var out []metaController
	for _, m := range members {
		out = append(out, metaController{Node: m.Node, Directory: m.Directory.String(), Replica: m.Replica})
	}
	return out
}

func controllersFromMeta(controllers []metaController) ([]catalog.Member, error) {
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

// openDirectory locks the data directory and reads its identity; an empty one is given a new identity.
func openDirectory(h host.Host, o Options, pair *walPair) (Identity, io.Closer, error) {
	names, lock, err := lockForStart(h)
	if err != nil {
		return Identity{}, nil, err
	}
	var identity Identity
	if err = useReserve(h.Disk, reserveName, h.Log); err == nil {
		identity, err = identify(h, o, names, pair)
	}
	if err != nil {
		lock.Close()
		return Identity{}, nil, err
	}
	return identity, lock, nil
}

// lockDirectory locks the data directory, and returns its entries as they were before the lock file was created.
func lockDirectory(h host.Host) ([]string, io.Closer, error) {
	names, err := h.Disk.List("")
	if err != nil {
		return nil, nil, fmt.Errorf("list the data directory: %w", err)
	}
	lock, err := h.Disk.Lock(lockName)
	if errors.Is(err, host.ErrLocked) {
		return nil, nil, inUse(err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("lock the data directory: %w", err)
	}
	return names, lock, nil
}

func inUse(err error) error {
	return fmt.Errorf("the data directory is in use by another process: stop that process, or use a different directory (%w)",
		err)
}

// checkEmpty returns an error if a directory without a meta file contains anything but the volume's own entries and
// the leftovers of an interrupted first start, or if its WAL directory is not empty.
func checkEmpty(h host.Host, dataDir string, names []string) error {
	for _, name := range names {
		if name != metaTemporary && name != host.WALName+"/" && !isLeftover(name) {
			return fmt.Errorf("the data directory has no file %q but contains %q, so it is not a Millrace data directory: "+
				"use an empty directory", metaName, name)
		}
	}
	return checkNewWAL(h, dataDir, names)
}

// identify reads or creates the identity, validates it against the options, and durably increments the boot count.
func identify(h host.Host, o Options, names []string, pair *walPair) (Identity, error) {
	identity, err := readMeta(h.Disk)
	if errors.Is(err, host.ErrNotExist) {
		if err := checkEmpty(h, o.DataDir, names); err != nil {
			return Identity{}, err
		}
		identity = Identity{Node: o.Node, Level: level.One}
		identity.Directory, err = newID(h)
	}
	if identity.Node < 0 { // an earlier join ended before the cluster assigned a node id
		identity.Node = o.Node
	}
	switch {
	case err != nil:
		return Identity{}, err
	case identity.Level > o.Knows:
		return Identity{}, fmt.Errorf("the data directory is at feature level %d, but this release supports levels up to %d only: "+
			"use the release that wrote it, or a newer one", identity.Level, o.Knows)
	case identity.Node != o.Node:
		return Identity{}, fmt.Errorf("%w node %d, but this is node %d: "+
			"use the right directory or the right node id", ErrOtherOwner, identity.Node, o.Node)
	case o.ClusterID != "" && identity.formed() && identity.ClusterID != o.ClusterID:
		return Identity{}, fmt.Errorf("%w cluster %s, not to %s: use the right directory",
			ErrOtherOwner, identity.ClusterID, o.ClusterID)
	case slices.Contains(names, refusedCopyName):
		return Identity{}, errRefusedCopy(o.Node)
	case slices.Contains(names, refusedRecoveryName):
		return Identity{}, errRefusedRecovery(o.Node)
	}
	if err := checkPeers(&identity, o); err != nil {
		return Identity{}, err
	}
	// Check before the count rises, or refused starts would let an old copy catch up with the count that peers know.
	if err := pair.check(&identity); err != nil {
		return Identity{}, err
	}
	if identity.Incarnation, err = newID(h); err != nil {
		return Identity{}, err
	}
	if o.alone() && !identity.formed() {
		if o.Pinned {
			return Identity{}, errEmptyDirectory(o.ClusterID)
		}
		if err := identity.createCluster(h, o.ClusterID, []catalog.Member{{Node: o.Node, Directory: identity.Directory}},
			o.Knows); err != nil {
			return Identity{}, err
		}
	}
	// The count must be durable before any peer sees it. Otherwise a start after a crash would repeat it with another
	// incarnation, and be rejected as a clone.
	identity.Boots++
	return identity, writeMeta(h.Disk, identity)
}

// createCluster fills in the identity for a new cluster at the given feature level. It generates a cluster id if
// clusterID is empty.
func (i *Identity) createCluster(h host.Host, clusterID string, controllers []catalog.Member, at level.Level) error {
	if clusterID == "" {
		id, err := newID(h)
		if err != nil {
			return err
		}
		clusterID = id.String()
	}
	slices.SortFunc(controllers, func(a, b catalog.Member) int { return cmp.Compare(a.Node, b.Node) })
	for n := range controllers {
		controllers[n].Replica, controllers[n].Generation = uint64(n+1), 1
	}
	i.ClusterID, i.Controllers, i.Level = clusterID, controllers, at
	if at >= level.Two {
		i.Generation = 1
	}
	return nil
}

func newID(h host.Host) (id catalog.ID, err error) {
	if _, err := io.ReadFull(h.Secure, id[:]); err != nil {
		return id, fmt.Errorf("generate an id: %w", err)
	}
	return id, nil
}

func readMeta(d host.Disk) (Identity, error) {
	f, err := d.Open(metaName, host.Mode{ReadOnly: true})
	if err != nil {
		return Identity{}, fmt.Errorf("open %q in the data directory: %w", metaName, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return Identity{}, fmt.Errorf("read %q in the data directory: %w", metaName, err)
	}
	b := make([]byte, min(size, maxMetaBytes))
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return Identity{}, fmt.Errorf("read %q in the data directory: %w", metaName, err)
	}
	var m meta
	if err := json.Unmarshal(b, &m); err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt (%v): restore it from a backup",
			metaName, err)
	}
	if m.Format < 1 || m.Format > directoryFormat {
		return Identity{}, fmt.Errorf("the data directory has format %d, but this release supports formats up to %d only: "+
			"use the release that wrote it, or a newer one", m.Format, directoryFormat)
	}
	id, err := catalog.ParseID(m.Directory)
	if err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt: directory.id: %w", metaName, err)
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
	if identity.Controllers, err = controllersFromMeta(m.Controllers); err != nil {
		return Identity{}, fmt.Errorf("file %q in the data directory is corrupt: %w", metaName, err)
	}
	return identity, nil
}

// writeMeta replaces the file durably: a crash leaves the old one or the new one.
func writeMeta(d host.Disk, identity Identity) error {
	m := meta{
		Format: formatOfLevelOne, ClusterID: identity.ClusterID, Node: identity.Node, Directory: identity.Directory.String(),
		Boots: identity.Boots, Controllers: controllersToMeta(identity.Controllers), Used: identity.Used,
	}
	if identity.Level >= level.Two {
		m.Format, m.Level, m.Generation = directoryFormat, identity.Level, identity.Generation
		m.Replica, m.Peers = identity.Replica, peersToMeta(identity.Peers)
	}
	b, err := json.MarshalIndent(m, "", "  ")
	if err == nil {
		err = replaceMeta(d, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %q in the data directory: %w", metaName, err)
	}
	return nil
}

func replaceMeta(d host.Disk, b []byte) error { return replaceFile(d, metaName, b) }

// replaceFile writes a small file durably: a crash leaves the old one or the new one.
func replaceFile(d host.Disk, name string, b []byte) error {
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
	return d.SyncDir(parentOf(name))
}

// parentOf returns the directory of a name, as a host.Disk calls it.
func parentOf(name string) string {
	if dir := path.Dir(name); dir != "." {
		return dir
	}
	return ""
}
