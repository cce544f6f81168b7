package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	locks "millrace/internal/base/tasks"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

const (
	// RecordWALEvery is how often the data directory records the position of a WAL that advances.
	RecordWALEvery = 250 * time.Millisecond
	// minRecordInterval limits the disk operations that segment writes spend on recording it.
	minRecordInterval = 25 * time.Millisecond
)

// Pair ties a data directory to a WAL that can be unmounted, restored or replaced without it (decision 38). It is
// inactive for a WAL that has always been an ordinary subdirectory: that gets a new token when the node starts and stops,
// and nothing is written in between.
type Pair struct {
	host host.Host
	// DataDir names the data directory in messages.
	DataDir string
	// movingInside is set while the WAL is being moved into the data directory, where a copy may already be.
	movingInside bool
	// walLock is nil if the pair is inactive.
	walLock io.Closer
	// Log is set once it is recovered.
	Log *wal.Log
	// recorded is data.Sequence, for readers that do not hold writing.
	recorded *host.Counter

	// writing guards the remaining fields once the node's tasks run.
	writing   locks.Lock
	data, wal *pairingFile
	lastWrite host.Instant
	// err is the first failed write. None is retried.
	err error
}

// NewPair returns an unchecked pair. dataDir names the data directory in messages, and may be empty.
func NewPair(h host.Host, dataDir string) *Pair {
	return &Pair{
		host: h, DataDir: cmp.Or(dataDir, Unnamed), recorded: host.NewCounter(h.Tasks), writing: locks.NewLock(h.Tasks),
		data: &pairingFile{}, wal: &pairingFile{disk: WALDisk(h)},
	}
}

func (p *Pair) active() bool { return p.walLock != nil }

// Place names the WAL's directory in messages.
func (p *Pair) Place() string { return DescribeWALDir(p.DataDir, configuredWALDir(p.host)) }

// Check locks the WAL's directory, and verifies that it belongs to the data directory.
func (p *Pair) Check(identity *Identity) (err error) {
	if p.data, err = readPairing(p.host.Disk, DataPairingName); err != nil {
		p.data = &pairingFile{}
		return err
	}
	if p.DataDir == Unnamed {
		p.DataDir = cmp.Or(p.data.DataDir, Unnamed)
	}
	if p.data.MovedFrom != nil {
		return fmt.Errorf("%w: run `millrace wal move --data %s --to %s` again",
			ErrWALMoving, p.DataDir, DescribeWALDir(p.DataDir, p.data.WALDir))
	}
	if p.host.WAL == nil && (p.data.Subdirectory || !p.data.exists()) {
		return p.checkSubdirectory(identity)
	}
	if err := p.checkPresent(identity); err != nil {
		return err
	}
	if p.walLock, err = lockWAL(p.wal.disk, p.Place()); err != nil {
		return err
	}
	found, err := readPairing(p.wal.disk, WALPairingName)
	if err != nil {
		return err
	}
	p.wal = found
	return p.checkPaired(identity)
}

// lockWAL creates a WAL directory if necessary, and locks it.
func lockWAL(disk host.Disk, place string) (io.Closer, error) {
	if err := disk.Mkdir(host.WALName); err != nil {
		return nil, fmt.Errorf("create the WAL directory %s: %w", place, err)
	}
	lock, err := disk.Lock(walLockName)
	if errors.Is(err, host.ErrLocked) {
		return nil, fmt.Errorf("%w: another process is using %s%s: give each broker a WAL directory of its own",
			ErrWALForeign, place, describeOwner(disk))
	}
	if err != nil {
		return nil, fmt.Errorf("lock the WAL directory %s, which must be writable (under systemd, list it in ReadWritePaths): %w", place, err)
	}
	return lock, nil
}

// OpenLog recovers the WAL, unless it is older than the data directory, and records that both are in use together.
func (p *Pair) OpenLog(identity *Identity, o wal.Options) (recovered []wal.RecoveredShard, err error) {
	if WALOnOwnVolume(p.host) {
		if err := useReserve(p.host.WAL.Disk, WALReserveName, p.host.Log); err != nil {
			return nil, err
		}
	}
	o.Directory, o.Existing, o.MinSequence = identity.Directory, identity.Used, p.data.Sequence
	shard.MarkDroppedTails(&o) // also for an offline command, whose writes would hide a dropped one
	p.Log, recovered, err = wal.Open(p.host, o)
	if errors.Is(err, wal.ErrOutdated) {
		return nil, p.errOlder(fmt.Sprintf("lacks writes that were durable (%v)", err))
	}
	if err != nil {
		return nil, fmt.Errorf("open the write-ahead log in %s: %w", p.Place(), err)
	}
	if !p.active() {
		return recovered, nil
	}
	p.err = p.renew(identity.Directory.String(), identity.Node)
	return recovered, p.err
}

// MarkStart outdates every earlier copy of an ordinary subdirectory. It must precede the node's first append.
func (p *Pair) MarkStart(identity *Identity) error {
	if p.active() {
		return nil // OpenLog has done it
	}
	return p.renew(identity.Directory.String(), identity.Node)
}

// MarkStop outdates the copies of an ordinary subdirectory that were made while the node ran.
func (p *Pair) MarkStop() error {
	if p.active() {
		return nil // CloseLog records the final position
	}
	return p.renew(p.data.Directory, p.data.Node)
}

// renew gives both files a new token. After a crash at any step checkPaired accepts them.
func (p *Pair) renew(directory string, node int32) error {
	token, err := NewID(p.host)
	if err != nil {
		return err
	}
	both := pairing{
		Directory: directory, Node: node, Token: token.String(), Starts: p.wal.Starts + 1,
		Syncs: p.wal.Syncs, DataDir: p.DataDir, WALDir: configuredWALDir(p.host),
	}
	if p.wal.exists() { // the token that is about to be recorded as the previous one must survive a power failure
		if err := p.wal.open(); err != nil {
			return fmt.Errorf("write %q: %w", WALPairingName, err)
		}
	}
	data := both
	data.Previous, data.Sequence = new(p.wal.Token), p.Log.DurableSequence()
	if !p.active() {
		data.Subdirectory, data.Sequence = true, 0
	}
	if err := p.data.write(data); err != nil {
		return err
	}
	if err := p.wal.write(both); err != nil {
		return err
	}
	data.Previous = nil
	p.recorded.Add(int64(data.Sequence))
	return p.data.write(data)
}

// RecordWAL returns once the data directory has recorded the WAL's present position. Any task may call it, and concurrent
// calls share a write.
func (p *Pair) RecordWAL() (err error) {
	wanted := p.Log.DurableSequence()
	if !p.active() || uint64(p.recorded.Load()) >= wanted {
		return nil
	}
	p.writing.Do(func() {
		if p.err == nil && p.data.Sequence < wanted {
			if pause := p.lastWrite.Add(minRecordInterval).Sub(p.host.Clock.Now()); pause > 0 {
				p.host.Clock.Sleep(pause)
			}
			p.err = p.writeData(p.data.pairing)
		}
		err = p.err
	})
	return err
}

// writeData writes the data directory's file, with the WAL's present position.
func (p *Pair) writeData(data pairing) error {
	before := p.data.Sequence
	data.Sequence, p.lastWrite = p.Log.DurableSequence(), p.host.Clock.Now()
	if err := p.data.write(data); err != nil {
		return err
	}
	p.recorded.Add(int64(data.Sequence - before))
	return nil
}

// RecordSync counts a sync of the data directory on both sides. A checkpoint calls it before it reaches the WAL, which
// from then on rejects every earlier state of the data directory.
func (p *Pair) RecordSync() (err error) {
	if !p.active() {
		return nil
	}
	p.writing.Do(func() {
		data, log := p.data.pairing, p.wal.pairing
		data.Syncs++
		log.Syncs = data.Syncs
		if p.err == nil {
			p.err = p.writeData(data)
		}
		if p.err == nil {
			p.err = p.wal.write(log)
		}
		err = p.err
	})
	return err
}

// CloseLog closes the WAL and records its final position.
func (p *Pair) CloseLog() error {
	if p.Log == nil {
		return nil
	}
	if err := p.Log.Close(); err != nil {
		return err
	}
	if p.err != nil {
		return nil // it was reported when it happened
	}
	return p.RecordWAL()
}

// Release closes the pairing files and unlocks the WAL's directory.
func (p *Pair) Release() error {
	p.data.close()
	p.wal.close()
	if !p.active() {
		return nil
	}
	return p.walLock.Close()
}

// WALPlace is what a data directory has recorded about its WAL. It is the zero value if only older releases have run on it.
type WALPlace struct {
	// DataDir is the path at which the data directory was last used.
	DataDir string
	// WALDir is the path of the WAL, or "" for the data directory's entry "wal".
	WALDir string
	// MovedFrom is the previous WALDir, while a move has yet to delete the old copy.
	MovedFrom *string
}

// ReadWALPlace returns where a data directory last had its WAL.
func ReadWALPlace(d host.Disk) (WALPlace, error) {
	f, err := readPairing(d, DataPairingName)
	if err != nil {
		return WALPlace{}, err
	}
	return WALPlace{DataDir: f.DataDir, WALDir: f.WALDir, MovedFrom: f.MovedFrom}, nil
}
