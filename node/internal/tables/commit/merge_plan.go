package commit

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/node/host"
)

const (
	// maxMergeFiles limits the downloads of one merge, during which the table gets no new rows.
	maxMergeFiles = 64
	// maxCandidates limits the memory of a search.
	maxCandidates = 16384
	// A search reads all manifests every fullSearchInterval, and otherwise the newest recentManifests.
	fullSearchInterval = time.Hour
	recentManifests    = 3 * fanIn
)

// merger is what a Table remembers in order to search rarely.
type merger struct {
	// files is the table's number of files when a search last found nothing, or 0 if the last one found something.
	files      int64
	fullSearch host.Instant
	// settled is the snapshot of an upsert table in which a search last found nothing.
	settled int64
	// skipped has the files that could not be merged since the last full search.
	skipped map[string]bool
	// retryAfter is the last pause before an upsert table's skipped files were tried again, or 0.
	retryAfter time.Duration
	// damage is why the file damaged could not be read. It stays until that file is read, or has left the table.
	damaged string
	damage  error
}

// candidate is a small data file, without its column metrics.
type candidate struct {
	iceberg.DataFile
	sequence int64
	manifest *iceberg.ManifestFile
}

// planMerge returns files of one partition, oldest first, that have at most target bytes together.
func (t *Table) planMerge(s *State, target int64) ([]candidate, error) {
	now, files := t.env.Host.Clock.Now(), s.Totals().Files
	full := t.merger.fullSearch == 0 || now >= t.merger.fullSearch
	if added := files - t.merger.files; !full && t.merger.files > 0 && added >= 0 && added < fanIn {
		return nil, nil
	}
	candidates, err := t.smallFiles(s, target/2, full)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Or(comparePartitions(a, b), cmp.Compare(a.Rows, b.Rows)) })
	for _, partition := range runs(candidates, comparePartitions) {
		spec, _ := s.Metadata.Spec(partition[0].SpecID)
		past := periodEnded(spec, partition[0].DataFile, t.env.Host.Clock.Wall().UnixMicro())
		if group := chooseFiles(partition, target, past && full); group != nil {
			slices.SortFunc(group, func(a, b candidate) int {
				return cmp.Or(cmp.Compare(a.sequence, b.sequence), cmp.Compare(a.Path, b.Path))
			})
			t.merger.files = 0
			return group, nil
		}
	}
	t.merger.files = files
	if full {
		t.merger.fullSearch, t.merger.skipped = now.Add(fullSearchInterval), nil
	}
	return nil, nil
}

// smallFiles returns the files of Millrace's manifests that no delete file can apply to. Deletes apply by path or by
// sequence number, and a merge changes both, so it would bring deleted rows back.
func (t *Table) smallFiles(s *State, maxBytes int64, full bool) (found []candidate, _ error) {
	manifests, err := t.headManifests(s)
	if err != nil {
		return nil, err
	}
	var lastDelete int64
	damageGone := full
	for _, m := range manifests {
		if m.Content != iceberg.Data && (liveFiles(m) > 0 || m.DeletedFiles == 0) {
			lastDelete = max(lastDelete, m.SequenceNumber)
		}
	}
	manifests = slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return liveFiles(m) == 0 || !t.owns(s, m.Path) || !s.canRewrite(m) })
	for i, m := range manifests {
		if (!full && i >= recentManifests) || len(found) >= maxCandidates {
			return found, nil
		}
		entries, err := t.liveEntries(s, m)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			damageGone = damageGone && e.File.Path != t.merger.damaged
			if e.SequenceNumber > lastDelete && e.File.Bytes <= maxBytes && !t.merger.skipped[e.File.Path] {
				e.File.Columns = nil
				found = append(found, candidate{e.File, e.SequenceNumber, &manifests[i]})
			}
		}
	}
	if damageGone {
		t.merger.damage = nil
	}
	return found, nil
}

// chooseFiles takes a partition's files, sorted by rows. Tiers go by rows because a small file is mostly its footer.
// With final, it merges across tiers, since few more files are expected.
func chooseFiles(files []candidate, target int64, final bool) []candidate {
	for _, similar := range runs(files, func(a, b candidate) int { return tier(a.Rows) - tier(b.Rows) }) {
		if len(similar) >= fanIn {
			return fit(similar, target)
		}
	}
	if final && len(files) > 1 {
		return fit(files, target)
	}
	return nil
}

// fit returns the longest prefix that one merge can take: at least two files, as none exceeds half of target.
func fit(files []candidate, target int64) []candidate {
	for i, f := range files {
		if target -= f.Bytes; target < 0 || i == maxMergeFiles {
			return files[:i]
		}
	}
	return files
}

func comparePartitions(a, b candidate) int {
	return iceberg.ComparePartitions(a.DataFile, b.DataFile)
}

// runs splits a sorted slice into groups of equal elements.
func runs(files []candidate, compare func(a, b candidate) int) (groups [][]candidate) {
	start := 0
	for i := range files {
		if i+1 == len(files) || compare(files[i], files[i+1]) != 0 {
			groups, start = append(groups, files[start:i+1]), i+1
		}
	}
	return groups
}
