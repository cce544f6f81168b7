package tables

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/base/crc"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/copyguard"
)

const (
	ownerDocument = "tables/owner"
	// The interval of heartbeats is the shortest commit interval, within these limits.
	minHeartbeat = time.Second
	maxHeartbeat = 5 * time.Second
)

// heartbeat tells a cluster from a copy of its data directories, which has the same Owner. It is committed to the
// cluster metadata before it is written to the bucket, so only a copy can find the bucket ahead.
type heartbeat struct {
	Owner string `json:"owner"`
	copyguard.Beat
	// RunningSince is when the cluster last started as a whole, in Unix milliseconds. Only the metadata has it, from
	// feature level 8 on.
	RunningSince int64 `json:"runningSince,omitempty"`
	// Writes counts the heartbeats since feature level 10, and selects their object. Only the metadata has it.
	Writes int64 `json:"writes,omitempty"`
}

func (h heartbeat) encode() []byte {
	text := fmt.Appendf(nil, "%d %d", h.Sequence, h.Nonce)
	return fmt.Appendf(text, " %08x\n", crc.Checksum(text))
}

func recordedHeartbeat(image *catalog.Image) (h heartbeat, version uint64) {
	version = image.Document(ownerDocument, &h)
	return h, version
}

// ownerGuard decides whether this cluster may write its tables.
type ownerGuard struct {
	*Service
	// shared is the owner whose heartbeat this broker has found in its bucket.
	shared *host.Snapshot[string]
	// seen is the last heartbeat of another cluster that this broker has read.
	seen *host.Snapshot[sighting]
	// atStart is the heartbeat in the metadata after this broker's start, and recorded the last one that it has
	// recorded itself. Both are nil until then.
	atStart, recorded *host.Snapshot[heartbeat]

	// lock guards the result of the last heartbeat.
	lock    tasks.Lock
	checked host.Instant
	id      string
	failure error
	// silentUntil is the end of copyguard.Silence after the start.
	silentUntil host.Instant
}

// confirm returns the cluster's owner id, after a heartbeat unless the last one is recent.
func (g *ownerGuard) confirm(maxAge time.Duration) (id string, err error) {
	if err := g.checkWritable(); err != nil {
		return "", err
	}
	g.lock.Do(func() {
		recorded, _ := recordedHeartbeat(g.broker.Store.Catalog())
		if g.failure != nil {
			maxAge = minHeartbeat
		}
		changed := g.failure == nil && (g.id == "" || g.id != recorded.Owner)
		if changed || g.now().Sub(g.checked) >= min(max(maxAge, minHeartbeat), maxHeartbeat) {
			g.id, g.failure = g.beat()
			g.checked = g.now()
		}
		id, err = g.id, g.failure
	})
	return id, err
}

func (g *ownerGuard) beat() (owner string, _ error) {
	if !g.broker.Store.Catalog().HasDocument(ownerDocument) {
		if err := g.newOwner(0); err != nil {
			return "", err
		}
		g.recorded.Store(&heartbeat{RunningSince: sinceEver})
		g.silentUntil = g.now() // no other cluster has the new id
	}
	if wait := g.silentUntil.Sub(g.now()); wait > 0 && !g.private() && !g.tasks.Tasks().Sleep(wait) {
		return "", tasks.ErrStopped
	}
	stored, last, version, err := g.compare()
	if err != nil {
		return "", err
	}
	if stored.Lacks(last.Beat) {
		if err := g.write(last); err != nil {
			return "", err
		}
	}
	next := heartbeat{Owner: last.Owner, RunningSince: g.runningSince(last), Writes: last.Writes + 1}
	next.Beat = copyguard.Beat{Sequence: last.Sequence + 1, Nonce: g.broker.Host.Random.Uint64("tables.heartbeat")}
	if err := g.broker.Change(catalog.NewDocument(ownerDocument, version, next)); err != nil {
		return "", fmt.Errorf("record the heartbeat of the tables: %w", err)
	}
	g.recorded.Store(&next)
	return next.Owner, g.write(next)
}

// private reports whether the tables are in the default directory. A copy of the data directory includes that, so it
// cannot reach the original's.
func (s *Service) private() bool {
	// On Windows the directory is C:\data, and its URL file:///C:/data.
	normal := func(path string) string { return strings.TrimLeft(strings.ReplaceAll(path, `\`, "/"), "/") }
	dir, isFile := strings.CutPrefix(s.backend.URL, "file://")
	return isFile && normal(dir) == normal(s.broker.Config.DataDir+"/tables")
}

// compare reads the heartbeat in the bucket, and then the one in the metadata. It returns a pause for a copy.
func (g *ownerGuard) compare() (stored, last heartbeat, version uint64, _ error) {
	known, version := recordedHeartbeat(g.broker.Store.Catalog())
	if version == 0 {
		return stored, last, 0, errNoOwner
	}
	stored, err := g.readAt(known)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return stored, last, version, err
	}
	image, err := g.broker.Latest()
	if err != nil {
		return stored, last, version, err
	}
	last, version = recordedHeartbeat(image)
	if !slices.Equal(last.generations(), known.generations()) {
		return g.compare() // this broker's metadata lagged, so it has read an older object
	}
	if last.Owner != known.Owner {
		err = errNoOwner
	} else if stored.AheadOf(last.Beat) {
		g.unchangedFor(stored)
		err = pausef(copiedCluster, "the tables are ahead of this cluster's metadata: its data directories are an old copy, "+
			"or a copy of them has written the tables")
	}
	return stored, last, version, err
}

var errNoOwner = errors.New("the cluster has not recorded its ownership of tables yet")

// newOwner gives the cluster an id that no table has.
func (g *ownerGuard) newOwner(version uint64) error {
	id, err := g.newUUID()
	if err != nil {
		return err
	}
	return g.broker.Change(catalog.NewDocument(ownerDocument, version, heartbeat{Owner: id}))
}

// checkShared proves that this broker writes to the committer's bucket. Equal URLs do not: a directory may be local.
func (g *ownerGuard) checkShared(url, owner string) error {
	if err := g.checkWritable(); err != nil {
		return err
	}
	differs := url != g.backend.URL
	if !differs && *g.shared.Load() != owner {
		known, _ := recordedHeartbeat(g.broker.Store.Catalog())
		_, err := g.readAt(heartbeat{Owner: owner, Writes: known.Writes})
		differs = errors.Is(err, host.ErrNotExist)
		if err != nil && !differs {
			return err
		}
	}
	if differs {
		return fmt.Errorf("%s on broker %d is not the controller's %s: all brokers need the same %s, on shared storage",
			g.backend.URL, g.broker.Config.NodeID, url, config.TableURL)
	}
	g.shared.Store(&owner)
	return nil
}
