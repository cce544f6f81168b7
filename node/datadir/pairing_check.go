package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"millrace/internal/storage/volume"
	"millrace/node/host"
	"millrace/wal"
)

// Errors of a start whose WAL does not belong to its data directory. They are wrapped; use errors.Is.
var (
	// ErrWALMissing means that the WAL's directory has no WAL, although the data directory has been in use.
	ErrWALMissing = errors.New("the write-ahead log is missing")
	// ErrWALOlder means that the WAL lacks writes that the data directory has seen.
	ErrWALOlder = errors.New("the write-ahead log is older than the data directory")
	// ErrWALNewer means that the data directory lacks writes that the WAL relies on.
	ErrWALNewer = errors.New("the write-ahead log is newer than the data directory")
	// ErrWALForeign means that the WAL's directory belongs to another data directory, or holds other files.
	ErrWALForeign = errors.New("the WAL directory does not belong to this data directory")
	// ErrWALUnpaired means that only one of the two directories has its pairing file.
	ErrWALUnpaired = errors.New("one of the write-ahead log's two `pairing` files is missing")
	// ErrWALMoving means that a move of the WAL must be completed first.
	ErrWALMoving = errors.New("a move of the write-ahead log is incomplete")
)

const (
	walLockName = host.WALName + "/" + LockName
	ifWALLost   = "; if it is lost, see docs/wal-volume.md"
	// ifWALSplit describes what a broker of 0.3.0 left if a volume was mounted or detached while it ran.
	ifWALSplit = "; if its volume was mounted or detached while a broker ran, the WAL is split between the volume and the directory " +
		"below it: delete nothing, and see \"A split WAL\" in docs/wal-volume.md"
)

// WALDisk returns the disk that holds the WAL's directory.
func WALDisk(h host.Host) host.Disk {
	if h.WAL != nil {
		return h.WAL.Disk
	}
	return h.Disk
}

// WALOnOwnVolume reports whether the WAL shares neither space nor throughput with the data directory.
func WALOnOwnVolume(h host.Host) bool { return h.WAL != nil && h.WAL.OwnVolume }

// configuredWALDir returns the path of the WAL's directory, or "" if that is the data directory's entry.
func configuredWALDir(h host.Host) string {
	if h.WAL == nil {
		return ""
	}
	return h.WAL.Path
}

// DescribeWALDir names a WAL directory, as configuredWALDir returns it, in messages.
func DescribeWALDir(dataDir, walDir string) string {
	if dataDir == Unnamed {
		dataDir = ""
	}
	return cmp.Or(walDir, path.Join(dataDir, host.WALName))
}

// ListWAL returns the entries of a WAL directory, and none if it does not exist.
func ListWAL(disk host.Disk) ([]string, error) {
	names, err := disk.List(host.WALName)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return nil, fmt.Errorf("list the WAL directory: %w", err)
	}
	return names, nil
}

// isLeftover reports whether a WAL directory with this entry still counts as empty.
func isLeftover(name string) bool {
	return name == LockName || name == oldLockName || volume.IsSystemEntry(name)
}

// checkNewWAL returns an error unless the WAL directory of a data directory without a meta file is empty too. names are
// the data directory's entries.
func checkNewWAL(h host.Host, dataDir string, names []string) error {
	disks := map[string]host.Disk{}
	if slices.Contains(names, host.WALName+"/") {
		disks[""] = h.Disk
	}
	if h.WAL != nil {
		disks[h.WAL.Path] = h.WAL.Disk
	}
	for _, dir := range []string{"", configuredWALDir(h)} {
		if disks[dir] == nil {
			continue
		}
		entries, err := ListWAL(disks[dir])
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(entries, func(name string) bool { return !isLeftover(name) }); i >= 0 {
			return fmt.Errorf("%w: the data directory has no file %q, but %s contains %q%s: mount the data volume, unmount an empty volume "+
				"that hides the data directory, or give this broker an empty WAL directory; empty this one only if its data directory is lost for good",
				ErrWALForeign, MetaName, DescribeWALDir(dataDir, dir), entries[i], describeOwner(disks[dir]))
		}
	}
	return nil
}

// describeOwner names the broker that last used a WAL directory, if that is known.
func describeOwner(disk host.Disk) string {
	f, err := readPairing(disk, WALPairingName)
	if err != nil || !f.exists() {
		return ""
	}
	return fmt.Sprintf(" (it is the WAL of node %d with the data directory %s)", f.Node, f.DataDir)
}

// checkSubdirectory verifies a WAL that has always been an ordinary subdirectory. Recovery reports one without log files.
func (p *Pair) checkSubdirectory(identity *Identity) error {
	names, err := ListWAL(p.wal.disk)
	if err != nil {
		return err
	}
	found, err := readPairing(p.wal.disk, WALPairingName)
	if err != nil {
		return err
	}
	p.wal = found
	paired := p.data.exists() || p.wal.exists()
	if !paired || !slices.ContainsFunc(names, wal.IsLogFile) {
		return nil
	}
	return p.checkPaired(identity)
}

// checkPresent returns an error unless exactly the configured directory has a WAL.
func (p *Pair) checkPresent(identity *Identity) error {
	names, err := ListWAL(p.wal.disk)
	if err != nil {
		return err
	}
	present := slices.ContainsFunc(names, wal.IsLogFile)
	walDir := configuredWALDir(p.host)
	var inside []string
	if walDir != "" && !p.movingInside {
		if inside, err = ListWAL(p.host.Disk); err != nil {
			return err
		}
	}
	switch {
	case slices.Contains(names, path.Base(incomingName)):
		return fmt.Errorf("%w: %s has an unfinished copy: repeat `millrace wal move`, or start with the WAL in %s",
			ErrWALMoving, p.Place(), DescribeWALDir(p.DataDir, p.data.WALDir))
	case slices.ContainsFunc(inside, wal.IsLogFile):
		return p.errWALInside(identity, present, inside)
	case present:
		return nil
	case p.data.exists() && p.data.WALDir != walDir:
		return fmt.Errorf("%w: %s has none, and it was last in %s: set wal.dir (--wal-dir) to that directory; "+
			"`millrace wal move` moves it", ErrWALMissing, p.Place(), DescribeWALDir(p.DataDir, p.data.WALDir))
	case p.data.exists() || identity.Used:
		return fmt.Errorf("%w: %s has none, although the data directory has been in use: mount its volume; "+
			"if an empty volume is mounted there, it hides the WAL: unmount it%s",
			ErrWALMissing, p.Place(), ifWALLost)
	}
	return nil
}

// errWALInside rejects log files in the data directory's entry, which has names, while the WAL is configured to be
// elsewhere. An older release would start on them, and discard every later record.
func (p *Pair) errWALInside(identity *Identity, present bool, names []string) error {
	inside := DescribeWALDir(p.DataDir, "")
	if !present {
		return fmt.Errorf("%w: %s has none, but %s has one: move it with `millrace wal move`, or remove wal.dir (--wal-dir)",
			ErrWALMissing, p.Place(), inside)
	}
	if slices.Contains(names, path.Base(incomingName)) {
		return fmt.Errorf("%w: %s has an unfinished copy: run `millrace wal move --data %s --to %s` again",
			ErrWALMoving, inside, p.DataDir, inside)
	}
	found, err := readPairing(p.wal.disk, WALPairingName)
	if err != nil {
		return err
	}
	p.wal = found
	if err := p.checkPaired(identity); err != nil {
		return err
	}
	// Older releases leave no trace in the pairing files, so the WAL inside may be the newer one in either case.
	if p.data.exists() && p.data.WALDir == "" {
		return fmt.Errorf("%w: both %s and %s have one, and the broker last used %[3]s: keep that, and start without wal.dir "+
			"(--wal-dir), or move it to an empty directory with `millrace wal move`", ErrWALMoving, p.Place(), inside)
	}
	return fmt.Errorf("%w: both %s and %s have one, and an older release may have added records to %[3]s: delete neither "+
		"before you have read \"Two WALs\" in docs/wal-volume.md", ErrWALMoving, p.Place(), inside)
}

// checkPaired compares the two pairing files.
func (p *Pair) checkPaired(identity *Identity) error {
	data, log := p.data, p.wal
	if !log.exists() && (data.exists() || identity.Used) { // only the log files can tell whose they are
		if _, err := wal.CopyOrder(log.disk, host.WALName, identity.Directory); errors.Is(err, wal.ErrForeign) {
			return fmt.Errorf("%w: %s: %w", ErrWALForeign, p.Place(), err)
		}
	}
	interrupted := data.Previous != nil && *data.Previous == log.Token
	switch {
	case log.exists() && log.Directory != identity.Directory.String():
		return fmt.Errorf("%w: %s is the WAL of node %d with the data directory %s (id %s): "+
			"mount the right volume, or correct wal.dir (--wal-dir)", ErrWALForeign, p.Place(), log.Node, log.DataDir, log.Directory)
	case log.Token == data.Token || interrupted:
	case !log.exists():
		return fmt.Errorf("%w: %s has none: either it was deleted, or this WAL is a copy that is older than the data directory, and "+
			"starting would discard acknowledged records: use the WAL that was last in %s%s; only if this is the complete WAL, delete %s too",
			ErrWALUnpaired, p.Place(), DescribeWALDir(p.DataDir, data.WALDir), ifWALSplit, path.Join(p.DataDir, DataPairingName))
	case !data.exists():
		return fmt.Errorf("%w: the data directory has none: either it was deleted, or the data directory is a copy that is older than "+
			"the WAL: restore the file; or, only if neither directory is a copy or a snapshot, delete %s too",
			ErrWALUnpaired, path.Join(p.Place(), path.Base(WALPairingName)))
	case log.Starts > data.Starts:
		return p.errNewer("has been used since the data directory was")
	default:
		return p.errOlder("was not in use when the broker last started or stopped")
	}
	if log.Syncs > data.Syncs {
		return p.errNewer("has checkpoints of records that the data directory lacks")
	}
	return nil
}

func (p *Pair) errOlder(evidence string) error {
	last := ""
	if p.data.WALDir != configuredWALDir(p.host) {
		last = ", which was last in " + DescribeWALDir(p.DataDir, p.data.WALDir)
	}
	return fmt.Errorf("%w: %s %s, so starting would discard acknowledged records: if it is a restored snapshot or an old copy, "+
		"use the current WAL%s%s%s", ErrWALOlder, p.Place(), evidence, last, ifWALSplit, ifWALLost)
}

func (p *Pair) errNewer(evidence string) error {
	return fmt.Errorf("%w: %s %s, so the data directory is a restored snapshot or an old copy that lacks acknowledged records: "+
		"use the current data directory, which was last at %s%s", ErrWALNewer, p.Place(), evidence, p.wal.DataDir, ifWALLost)
}
