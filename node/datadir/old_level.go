package datadir

import (
	"errors"
	"fmt"
	"io"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

// ErrOldLevel is wrapped by the refusal of a data directory whose cluster is below level.Oldest.
var ErrOldLevel = errors.New("the data directory is from an older release")

// NeedsMigration reports whether the directory belongs to a cluster, and has recorded a level below level.Oldest. A
// directory without a cluster has no data, and takes its level from the cluster that it creates or joins.
func (i *Identity) NeedsMigration() bool { return i.Formed() && i.Level < level.Oldest }

func errOldLevel(at level.Level, remedy string) error {
	return fmt.Errorf("%w, and was not changed: it is at feature level %d, but this release needs at least %d; "+
		"%s (see docs/upgrading.md)", ErrOldLevel, at, level.Oldest, remedy)
}

// errNeedsMigration is the refusal of a start.
func errNeedsMigration(at level.Level) error {
	releases := level.LastRelease(at)
	if releases != level.OldestRelease {
		releases += " and then on each later one,"
	}
	return errOldLevel(at, fmt.Sprintf("either finish the upgrade on release %s with `%s`, or stop all brokers and "+
		"start them with --migrate (MILLRACE_MIGRATE=true; Options.Migrate in Go)", releases, level.Finish))
}

// errOldOffline is the refusal of a `millrace recover` command on a stopped broker whose data is at an old level.
func errOldOffline(at level.Level) error {
	return errOldLevel(at, "run this command with release "+level.LastRelease(at))
}

// OldClusterError is the error of an empty directory that would enter a cluster below level.Oldest.
func OldClusterError(at level.Level) error {
	return fmt.Errorf("the cluster is at feature level %d, but this release needs at least %d: "+
		"start this broker with the cluster's release, or upgrade the cluster first (see docs/upgrading.md)",
		at, level.Oldest)
}

// refuseOld returns refusal's error if the directory needs a migration. It precedes the lock, which may create and remove
// files. It leaves an unreadable meta file to the caller, who reads that again.
func refuseOld(d host.Disk, refusal func(level.Level) error) error {
	identity, err := ReadMeta(d)
	if err == nil && identity.NeedsMigration() {
		return refusal(identity.Level)
	}
	return nil
}

// LockToRecover is LockOffline for a command that reads or writes the formats of a cluster.
func LockToRecover(h host.Host) ([]string, io.Closer, error) {
	if err := refuseOld(h.Disk, errOldOffline); err != nil {
		return nil, nil, err
	}
	return LockOffline(h)
}

// migrate raises an identity to level.Oldest, once Options.AwaitMigration permits that. The caller makes it durable.
func (o *Options) migrate(d host.Disk, identity *Identity) error {
	if o.AwaitMigration == nil {
		return errNeedsMigration(identity.Level)
	}
	if err := o.AwaitMigration(*identity); err != nil {
		return err
	}
	// No file lists the partitions that were dropped below level 13. If a power failure brought back their directories,
	// a start would take them for those of unknown topics.
	if err := d.SyncDir(shard.PartitionsDir); err != nil && !errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("sync the partitions: %w", err)
	}
	// Level 1 has no generation. The catalog's raise begins at 1 too.
	identity.Level, identity.Generation = level.Oldest, max(identity.Generation, 1)
	return nil
}

// SurveyCatalog returns what the WAL has of shard 0. Unlike a recovery it writes nothing, and ends silently at corrupt data.
func SurveyCatalog(h host.Host) (wal.RecoveredShard, error) {
	disk := WALDisk(h)
	names, err := ListWAL(disk)
	if err != nil {
		return wal.RecoveredShard{}, err
	}
	var files []*wal.SurveyedFile
	for _, name := range names {
		if !wal.IsLogFile(name) {
			continue
		}
		b, err := ReadFile(disk, host.WALName+"/"+name)
		if err != nil {
			return wal.RecoveredShard{}, fmt.Errorf("read %s in the WAL directory: %w", name, err)
		}
		file := new(wal.SurveyedFile)
		file.Read(b, 0)
		files = append(files, file)
	}
	if shards := new(wal.Surveyor).Survey(files); len(shards) > 0 && shards[0].ID == 0 {
		return shards[0], nil
	}
	return wal.RecoveredShard{}, nil
}
