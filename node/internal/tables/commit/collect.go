package commit

import (
	"errors"
	"maps"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/node/host"
)

// manifestSet is keyed by canonical URL.
type manifestSet map[string]iceberg.ManifestFile

// collect deletes what only the recorded expired snapshots refer to, and then the record. Data files go first and
// manifest lists last, so that another committer can resume.
func (t *Table) collect(s *State, work *Work) error {
	record := s.expired()
	if len(record.ManifestLists) == 0 || s.disabled("gc.enabled") {
		return nil
	}
	live, obsolete := manifestSet{}, manifestSet{}
	remaining := map[string]bool{}
	for _, snapshot := range s.Metadata.Snapshots {
		remaining[canonicalURL(snapshot.ManifestList)] = true
	}
	for _, snapshot := range maySharePast(s.Metadata, record.Sequence) {
		if err := t.addListed(s, snapshot.ManifestList, live, nil); err != nil {
			return err
		}
	}
	lists := slices.DeleteFunc(record.ManifestLists, func(url string) bool { return remaining[canonicalURL(url)] })
	for _, url := range lists {
		if err := t.addListed(s, url, obsolete, live); err != nil && !errors.Is(err, host.ErrNotExist) {
			return err
		}
	}
	files, err := t.onlyIn(s, obsolete, live)
	if err != nil {
		return err
	}
	if err := t.remove(s, slices.Concat(files, slices.Sorted(maps.Keys(obsolete)), lists), work); err != nil {
		return err
	}
	return t.send(s, iceberg.Commit{Updates: []iceberg.Update{iceberg.RemoveProperties{expiredKey}}})
}

// maySharePast returns enough snapshots to find every live file that was written up to a sequence number. A later
// snapshot of Millrace has such a file only if its parent has, so the parent stands for it while it exists. Other engines
// can add old files again. The head is included as a safeguard.
func maySharePast(m *iceberg.Metadata, sequence int64) []iceberg.Snapshot {
	exists := map[int64]bool{}
	for _, s := range m.Snapshots {
		exists[s.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(m.Snapshots), func(s iceberg.Snapshot) bool {
		return s.SequenceNumber > sequence && hasPosition(s) && exists[s.ParentID] && s.ID != m.CurrentSnapshotID
	})
}

// addListed adds the manifests of a manifest list to a set.
func (t *Table) addListed(s *State, list string, to, except manifestSet) error {
	manifests, err := t.readList(s, list)
	for _, m := range manifests {
		url := canonicalURL(m.Path)
		if _, excepted := except[url]; !excepted {
			to[url] = m
		}
	}
	return err
}

// onlyIn returns the files that obsolete manifests have and live ones do not.
func (t *Table) onlyIn(s *State, obsolete, live manifestSet) ([]string, error) {
	files := map[string]bool{}
	for _, url := range slices.Sorted(maps.Keys(obsolete)) {
		entries, err := t.liveEntries(s, obsolete[url])
		if err != nil && !errors.Is(err, host.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			files[canonicalURL(e.File.Path)] = true
		}
	}
	for _, url := range slices.Sorted(maps.Keys(live)) {
		if len(files) == 0 {
			break
		}
		entries, err := t.liveEntries(s, live[url])
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			delete(files, canonicalURL(e.File.Path))
		}
	}
	return slices.Sorted(maps.Keys(files)), nil
}
