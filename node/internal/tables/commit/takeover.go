package commit

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/node/host"
	"millrace/partition/history"
)

// TakeOverTagPrefix, with a sequence number, names the tag that keeps the other cluster's rows after a takeover.
const TakeOverTagPrefix = "millrace_before_takeover_"

// Log describes a partition of the cluster that takes a table over.
type Log struct {
	Start   int64
	History history.History
}

// LoadAny reads the table whichever cluster owns it. The State has no Position, and serves only for a takeover.
func (t *Table) LoadAny() (*State, error) { return t.loadOwned(true) }

// LastInCommon returns the snapshot with the most records, of those that provably have only records of the given logs.
// It fails if rows that the logs cannot supply again would be lost by going back to it.
func (t *Table) LastInCommon(s *State, logs []Log) (iceberg.Snapshot, error) {
	var best iceberg.Snapshot
	var position, furthest Position
	for _, snapshot := range s.Metadata.Snapshots {
		stored, err := decodePosition(snapshot.Summary[OffsetsKey])
		if err != nil || stored.TopicID != t.source.TopicID {
			continue
		}
		p := stored.position("")
		if p.total() > furthest.total() {
			furthest = p
		}
		later := p.total() == position.total() && snapshot.SequenceNumber > best.SequenceNumber
		if p.within(logs) && (p.total() > position.total() || later) {
			best, position = snapshot, p
		}
	}
	if best.ID == 0 {
		return best, errors.New("no snapshot of the table is known to have only this cluster's records")
	}
	if best.SchemaID != s.Metadata.CurrentSchemaID {
		return best, fmt.Errorf("the columns have changed since snapshot %d, the last with only this cluster's records", best.ID)
	}
	for i, log := range logs {
		next := position.Of(int32(i)).Next
		if next < min(log.Start, furthest.Of(int32(i)).Next) {
			return best, fmt.Errorf("snapshot %d, the last with only this cluster's records, ends at offset %d of partition %d, "+
				"and the log starts at %d", best.ID, next, i, log.Start)
		}
	}
	return best, nil
}

func (p Position) total() (offsets int64) {
	for _, o := range p.Offsets {
		offsets += o.Next
	}
	return offsets
}

// within reports whether each partition of p is proved to be a prefix of its log.
func (p Position) within(logs []Log) bool {
	if len(p.Offsets) > len(logs) {
		return false
	}
	for i, o := range p.Offsets {
		relation := history.Compare(o.History(), logs[i].History).Relation
		if relation != history.Same && relation != history.Ancestor {
			return false
		}
	}
	return true
}

// RollBack makes a snapshot the head, and this cluster the owner. It tags the old head, so that it does not expire.
func (t *Table) RollBack(s *State, to iceberg.Snapshot) error {
	m := s.Metadata
	updates := []iceberg.Update{iceberg.SetProperties{OwnerKey: t.source.Owner}}
	if head, exists := m.Head(); exists && head.ID != to.ID {
		tag := iceberg.SetRef{Name: fmt.Sprint(TakeOverTagPrefix, head.SequenceNumber), Ref: iceberg.Ref{SnapshotID: head.ID, Type: iceberg.Tag}}
		updates = append(updates, tag, m.SetHead(to.ID), iceberg.SetProperties{OffsetsKey: to.Summary[OffsetsKey]})
	}
	return t.send(s, iceberg.Commit{Updates: updates})
}

// CheckFiles fails unless the bucket has all the files that Millrace has written for a snapshot.
func (t *Table) CheckFiles(s *State, snapshot iceberg.Snapshot) error {
	manifests, err := t.readList(s, snapshot.ManifestList)
	if err != nil {
		return err
	}
	var urls []string
	for _, m := range manifests {
		entries, err := t.liveEntries(s, m)
		if err != nil {
			return err
		}
		for _, e := range entries {
			urls = append(urls, e.File.Path)
		}
	}
	missing, err := t.missing(urls)
	if err == nil && len(missing) > 0 {
		return fmt.Errorf("%q, and %d other data files: %w", missing[0], len(missing)-1, host.ErrNotExist)
	}
	return err
}

// Collected returns the snapshots whose files another cluster has deleted.
func (t *Table) Collected(s *State) (ids []int64, _ error) {
	var lists []string
	for _, snapshot := range s.Metadata.Snapshots {
		lists = append(lists, snapshot.ManifestList)
	}
	missing, err := t.missing(lists)
	for _, snapshot := range s.Metadata.Snapshots {
		if _, gone := slices.BinarySearch(missing, snapshot.ManifestList); gone {
			ids = append(ids, snapshot.ID)
		}
	}
	return ids, err
}

// missing returns, sorted, the URLs of Millrace's own files that the bucket lacks.
func (t *Table) missing(urls []string) (missing []string, _ error) {
	unseen, dirs := map[string]string{}, map[string]bool{}
	for _, url := range urls {
		name, err := t.objectName(url)
		if err == nil && strings.HasPrefix(path.Base(name), ownPrefix) {
			unseen[name], dirs[path.Dir(name)+"/"] = url, true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		if err := t.list(dir, func(name string) { delete(unseen, name) }); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unseen)) { // a listing may lag
		_, err := t.env.Bucket.Get(name, 0, make([]byte, 1))
		if errors.Is(err, host.ErrNotExist) {
			missing = append(missing, unseen[name])
		} else if err != nil {
			return nil, fmt.Errorf("read %q: %w", unseen[name], err)
		}
	}
	slices.Sort(missing)
	return missing, nil
}

func (t *Table) list(dir string, visit func(name string)) error {
	return t.env.Bucket.Walk(dir, func(page []host.Object) error {
		for _, o := range page {
			visit(o.Name)
		}
		return nil
	})
}
