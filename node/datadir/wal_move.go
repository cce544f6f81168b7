package datadir

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"path"
	"slices"
	"strings"

	"millrace/node/host"
	"millrace/wal"
)

const (
	// incomingName marks a directory as the target of a move that has not taken effect. Only with it are the files of an
	// earlier attempt deleted.
	incomingName     = host.WALName + "/incoming"
	maxIncomingBytes = 1 << 20
	// copySuffix hides a file from recovery until all files are copied and verified.
	copySuffix = ".copy"
)

// WALMove is the result of MoveWAL.
type WALMove struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Files and Bytes count what this call copied.
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
}

// MoveWAL moves the write-ahead log of a stopped node from the place that h names to another. The move takes effect with
// one write to the data directory, after the copy is verified. After a crash or an error at any step the same call
// completes it.
func MoveWAL(h host.Host, o wal.Options, dataDir string, to *host.WALDirectory) (move WALMove, err error) {
	if h.WAL == nil {
		h.WAL = &host.WALDirectory{Disk: h.Disk}
	}
	names, lock, err := LockOffline(h)
	if err != nil {
		return move, err
	}
	m := &walMover{host: h, to: to, Stopped: &Stopped{lock: lock, pair: NewPair(h, dataDir)}}
	defer func() { err = errors.Join(err, m.pair.Release(), lock.Close()) }()
	m.pair.movingInside = to.Path == ""
	m.From, m.To = DescribeWALDir(dataDir, h.WAL.Path), DescribeWALDir(dataDir, to.Path)
	if err := m.openSource(o, names); err != nil || m.From == m.To {
		return m.WALMove, err
	}
	target, err := lockWAL(to.Disk, m.To)
	if err != nil {
		return m.WALMove, err
	}
	defer target.Close()
	if m.pair.data.MovedFrom == nil {
		if err := m.copyAndSwitch(); err != nil {
			return m.WALMove, err
		}
	}
	return m.WALMove, m.deleteSource()
}

// walMover is the state of one call of MoveWAL.
type walMover struct {
	*Stopped
	WALMove
	host host.Host
	to   *host.WALDirectory
}

// openSource recovers the WAL, which shows that it is complete and current, unless only its deletion remains.
func (m *walMover) openSource(o wal.Options, names []string) error {
	if err := useReserve(m.host.Disk, ReserveName, m.host.Log); err != nil {
		return err
	}
	err := m.open(m.host, o, names)
	closed := m.pair.CloseLog()
	if err == nil {
		return closed
	}
	data := m.pair.data
	if data.MovedFrom != nil && *data.MovedFrom == m.host.WAL.Path && data.WALDir == m.to.Path {
		return nil
	}
	return err
}

// copyAndSwitch copies and verifies the log files, and makes the copy the data directory's WAL.
func (m *walMover) copyAndSwitch() error {
	from, to := m.host.WAL.Disk, m.to.Disk
	if err := m.claimTarget(); err != nil {
		return err
	}
	files, err := wal.CopyOrder(from, host.WALName, m.Identity.Directory)
	if err != nil {
		return err
	}
	var digests []string
	for _, name := range files {
		digest := sha256.New()
		size, err := copyFile(m.host.Buffers, from, name, to, name+copySuffix, digest)
		if err == nil {
			err = compareFiles(m.host.Buffers, from, name, to, name+copySuffix)
		}
		if err != nil {
			return errors.Join(fmt.Errorf("copy %s to %s; the WAL stays in %s: %w", path.Base(name), m.To, m.From, err), m.clearTarget())
		}
		m.Files, m.Bytes = m.Files+1, m.Bytes+size
		digests = append(digests, digestLine(name, digest))
	}
	if err := m.markTarget(digests); err != nil {
		return errors.Join(fmt.Errorf("write to %s; the WAL stays in %s: %w", m.To, m.From, err), m.clearTarget())
	}
	for _, name := range files {
		if err := to.Rename(name+copySuffix, name); err != nil {
			return err
		}
		if err := to.SyncDir(host.WALName); err != nil {
			return err
		}
	}
	token, err := NewID(m.host)
	if err != nil {
		return err
	}
	data, log := m.pair.data.pairing, m.pair.wal.pairing
	log.Token, log.Starts, log.WALDir = token.String(), log.Starts+1, m.to.Path
	if err := (&pairingFile{disk: to, name: WALPairingName}).write(log); err != nil {
		return err
	}
	data.Token, data.Starts, data.WALDir, data.MovedFrom = log.Token, log.Starts, log.WALDir, new(m.host.WAL.Path)
	return m.pair.data.write(data)
}

// claimTarget verifies that the target is empty but for an earlier attempt of this move, and marks it.
func (m *walMover) claimTarget() error {
	to := m.to.Disk
	names, err := ListWAL(to)
	if err != nil {
		return err
	}
	marker, err := ReadSmallFile(to, incomingName, maxIncomingBytes)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return err
	}
	lines := strings.Split(string(marker), "\n")
	ours := lines[0] == m.Identity.Directory.String()
	if ours {
		if err := m.checkUnchanged(names, lines[1:]); err != nil {
			return err
		}
	}
	for _, name := range names {
		marks := strings.TrimSuffix(name, temporarySuffix) == path.Base(incomingName)
		removable := isCopied(name) && ours
		if !isLeftover(name) && !removable && !marks {
			return fmt.Errorf("%s is not empty: it contains %q%s; choose an empty directory", m.To, name, describeOwner(to))
		}
	}
	if err := m.clearTarget(); err != nil {
		return err
	}
	if err := to.SyncDir(""); err != nil {
		return err
	}
	return m.markTarget(nil)
}

// markTarget writes the file incomingName: the data directory's id, and the digestLine of each copy.
func (m *walMover) markTarget(digests []string) error {
	lines := append([]string{m.Identity.Directory.String()}, digests...)
	return ReplaceFile(m.to.Disk, incomingName, []byte(strings.Join(lines, "\n")+"\n"))
}

func digestLine(name string, digest hash.Hash) string {
	return fmt.Sprintf("%x %s", digest.Sum(nil), path.Base(name))
}

// checkUnchanged returns an error unless the log files among the target's names are as an earlier attempt left them. An
// older release may have started on them, and added records.
func (m *walMover) checkUnchanged(names, digests []string) error {
	for _, name := range names {
		if !wal.IsLogFile(name) {
			continue
		}
		digest := sha256.New()
		err := readPieces(m.host.Buffers, m.to.Disk, host.WALName+"/"+name, func(piece []byte, _, _ int64) error {
			_, err := digest.Write(piece)
			return err
		})
		if err != nil {
			return err
		}
		if !slices.Contains(digests, digestLine(name, digest)) {
			return fmt.Errorf("nothing was deleted, because %s in %s is not as the interrupted move left it; an older release may "+
				"have run on it: see \"Two WALs\" in docs/wal-volume.md", name, m.To)
		}
	}
	return nil
}

// isCopied reports whether a move writes a file of this name to its target.
func isCopied(name string) bool {
	return wal.IsLogFile(strings.TrimSuffix(name, copySuffix)) || strings.TrimSuffix(name, temporarySuffix) == path.Base(WALPairingName)
}

// clearTarget deletes what an attempt of this move has copied.
func (m *walMover) clearTarget() error {
	files, err := wal.CopyOrder(m.to.Disk, host.WALName, m.Identity.Directory)
	if err != nil {
		return err
	}
	return removeWAL(m.to.Disk, files, isCopied)
}

// deleteSource deletes the old copy, as far as the new one has the same bytes.
func (m *walMover) deleteSource() error {
	from, to := m.host.WAL.Disk, m.to.Disk
	target, err := readPairing(to, WALPairingName)
	if err != nil {
		return err
	}
	if target.Token != m.pair.data.Token {
		return fmt.Errorf("%w: %s does not have the copy that this move made: mount its volume", ErrWALMissing, m.To)
	}
	// The switch may be in the page cache only, if the process that wrote it was killed.
	if err := m.pair.data.write(m.pair.data.pairing); err != nil {
		return err
	}
	files, err := wal.CopyOrder(from, host.WALName, m.Identity.Directory)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return err
	}
	for _, name := range files {
		if err := compareFiles(m.host.Buffers, from, name, to, name); err != nil {
			return fmt.Errorf("nothing was deleted, because %s in %s is not the same as in %s; an older release may have run on it "+
				"(see docs/wal-volume.md): %w", path.Base(name), m.From, m.To, err)
		}
	}
	ours := []string{path.Base(WALPairingName), path.Base(WALReserveName), ProbeName, LockName, oldLockName}
	if err := removeWAL(from, files, func(name string) bool { return wal.IsSpareFile(name) || slices.Contains(ours, name) }); err != nil {
		return fmt.Errorf("delete the old copy in %s: %w", m.From, err)
	}
	if err := removeWAL(to, nil, func(name string) bool { return name == path.Base(incomingName) }); err != nil {
		return err
	}
	data := m.pair.data.pairing
	data.MovedFrom = nil
	return m.pair.data.write(data)
}

// removeWAL durably deletes log files, which are in wal.CopyOrder, and then the other entries that match.
func removeWAL(disk host.Disk, files []string, match func(name string) bool) error {
	for _, name := range slices.Backward(files) {
		if err := disk.Remove(name); err != nil {
			return err
		}
		if err := disk.SyncDir(host.WALName); err != nil {
			return err
		}
	}
	names, err := disk.List(host.WALName)
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if !match(name) {
			continue
		}
		if err := disk.Remove(host.WALName + "/" + name); err != nil {
			return err
		}
	}
	return disk.SyncDir(host.WALName)
}

// copyPieceBytes is the size of the reads and writes of a move.
const copyPieceBytes = 1 << 20

// readPieces calls visit for consecutive pieces of a log file. It bypasses the page cache, so that a comparison sees what is
// on the disk.
func readPieces(pool *host.Pool, disk host.Disk, name string, visit func(piece []byte, at, size int64) error) error {
	f, err := disk.Open(name, host.Mode{Direct: true, ReadOnly: true})
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	buffer := pool.Get(copyPieceBytes)
	defer buffer.Release()
	for at := int64(0); at < size; at += copyPieceBytes {
		piece := buffer.Bytes()[:min(copyPieceBytes, size-at)]
		if _, err := f.ReadAt(piece, at); err != nil {
			return err
		}
		if err := visit(piece, at, size); err != nil {
			return err
		}
	}
	return nil
}

// copyFile copies a log file to a new file and to digest, syncs the new file, and returns its size.
func copyFile(pool *host.Pool, from host.Disk, name string, to host.Disk, target string, digest hash.Hash) (copied int64, err error) {
	f, err := to.Create(target, 0, host.Mode{Direct: true})
	if err != nil {
		return 0, err
	}
	err = readPieces(pool, from, name, func(piece []byte, at, size int64) error {
		copied = size
		digest.Write(piece)
		return f.WriteAt(at, piece)
	})
	if err == nil {
		err = f.Sync()
	}
	return copied, errors.Join(err, f.Close())
}

// compareFiles returns an error unless a log file and its copy have the same bytes.
func compareFiles(pool *host.Pool, from host.Disk, name string, to host.Disk, target string) error {
	f, err := to.Open(target, host.Mode{Direct: true, ReadOnly: true})
	if err != nil {
		return err
	}
	defer f.Close()
	copied, err := f.Size()
	if err != nil {
		return err
	}
	buffer := pool.Get(copyPieceBytes)
	defer buffer.Release()
	return readPieces(pool, from, name, func(piece []byte, at, size int64) error {
		if copied != size {
			return fmt.Errorf("the copy has %d bytes, not %d", copied, size)
		}
		other := buffer.Bytes()[:len(piece)]
		if _, err := f.ReadAt(other, at); err != nil {
			return err
		}
		if !bytes.Equal(piece, other) {
			return fmt.Errorf("the copy differs within %d bytes from offset %d", len(piece), at)
		}
		return nil
	})
}
