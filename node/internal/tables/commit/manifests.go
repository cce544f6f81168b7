package commit

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"millrace/internal/base/crc"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/avromanifest"
)

// fanIn is how many manifests or data files of similar size start a merge.
const fanIn = 8

// tier is the logarithm of a size to the base fanIn. Merging within a tier rewrites each item once per tier.
func tier(size int64) int { return (bits.Len64(uint64(size)) - 1) / 3 }

// checksumSuffix ends the name of a manifest or manifest list. Avro has no checksum with deflate, and each commit copies
// what it reads, so one corrupt download would be permanent.
func checksumSuffix(data []byte) string { return fmt.Sprintf("-%08x.avro", crc.Checksum(data)) }

func (t *Table) getAvro(s *State, url string, hint int64) ([]byte, error) {
	data, err := t.get(url, hint, maxManifestBytes)
	if err == nil && t.owns(s, url) && !strings.HasSuffix(url, checksumSuffix(data)) {
		return nil, fmt.Errorf("%q is corrupt: its checksum differs from the one in its name", url)
	}
	return data, err
}

func (t *Table) readList(s *State, url string) ([]iceberg.ManifestFile, error) {
	data, err := t.getAvro(s, url, 32<<10)
	if err != nil {
		return nil, err
	}
	return avromanifest.ReadManifestList(data)
}

func (t *Table) headManifests(s *State) ([]iceberg.ManifestFile, error) {
	head, exists := s.Metadata.Head()
	if !exists {
		return nil, nil
	}
	return t.readList(s, head.ManifestList)
}

func (t *Table) readEntries(s *State, m iceberg.ManifestFile) ([]iceberg.ManifestEntry, error) {
	data, err := t.getAvro(s, m.Path, m.Bytes)
	if err != nil {
		return nil, err
	}
	return avromanifest.ReadManifest(data, m)
}

func (t *Table) liveEntries(s *State, m iceberg.ManifestFile) ([]iceberg.ManifestEntry, error) {
	entries, err := t.readEntries(s, m)
	return slices.DeleteFunc(entries, func(e iceberg.ManifestEntry) bool { return e.Status == iceberg.Deleted }), err
}

func liveFiles(m iceberg.ManifestFile) int { return m.AddedFiles + m.ExistingFiles }

// LiveFiles visits the files of the head until visit fails. They include other engines' delete files: check Content.
func (t *Table) LiveFiles(s *State, visit func(iceberg.ManifestEntry) error) error {
	manifests, err := t.headManifests(s)
	if err != nil {
		return err
	}
	for _, m := range manifests {
		entries, err := t.liveEntries(s, m)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := visit(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// maxEntries limits the memory of a manifest, whose entries have metrics for every column.
func (d *draft) maxEntries() int { return min(max(65536/(d.schema.MaxFieldID()+1), 2*fanIn), 1024) }

// addManifests writes entries of one spec. The manifest list has the newest first.
func (d *draft) addManifests(spec iceberg.PartitionSpec, entries []iceberg.ManifestEntry) error {
	for chunk := range slices.Chunk(entries, d.maxEntries()) {
		data, file, err := avromanifest.WriteManifest(avromanifest.Manifest{
			Schema: d.schema, Spec: spec, SnapshotID: d.snapshot.ID, SequenceNumber: d.snapshot.SequenceNumber, Entries: chunk,
		})
		if err != nil {
			return err
		}
		if file.Path, err = d.putAvro(data); err != nil {
			return err
		}
		d.manifests = slices.Insert(d.manifests, 0, file)
	}
	return nil
}

// rewriteManifests combines inherited manifests of one spec and content, and marks some of their files as deleted.
// Other engines' entries lose their optional fields, and opaque ones are refused.
func (d *draft) rewriteManifests(old []iceberg.ManifestFile, deleted map[string]bool) error {
	spec, _ := d.state.Metadata.Spec(old[0].SpecID) // WriteManifest refuses the zero spec
	removed := &d.deleted
	if old[0].Content == iceberg.Deletes {
		removed = &d.removedDeletes
	}
	var kept []iceberg.ManifestEntry
	for _, m := range old {
		entries, err := d.table.liveEntries(d.state, m)
		if err != nil {
			return err
		}
		if len(kept)+len(entries) > d.maxEntries() {
			if err := d.addManifests(spec, kept); err != nil {
				return err
			}
			kept = nil
		}
		for _, e := range entries {
			e.Status = iceberg.Existing
			if deleted[e.File.Path] {
				e.Status = iceberg.Deleted
				removed.add(e.File)
			}
			kept = append(kept, e)
		}
		d.manifests = slices.DeleteFunc(d.manifests, func(other iceberg.ManifestFile) bool { return other.Path == m.Path })
	}
	return d.addManifests(spec, kept)
}

// mergeManifests merges at most one group of small inherited manifests.
func (d *draft) mergeManifests() error {
	if d.state.disabled("commit.manifest-merge.enabled") {
		return nil
	}
	groups := map[[3]int][]iceberg.ManifestFile{}
	small := d.maxEntries() / fanIn
	for _, m := range d.manifests {
		if liveFiles(m) > small || !d.table.owns(d.state, m.Path) || !d.state.canRewrite(m) {
			continue
		}
		key := [3]int{m.SpecID, int(m.Content), tier(int64(liveFiles(m)))}
		groups[key] = append(groups[key], m)
		if len(groups[key]) == fanIn {
			return d.rewriteManifests(groups[key], nil)
		}
	}
	return nil
}

// disabled reports whether the user has set a table property to false.
func (s *State) disabled(property string) bool {
	return strings.EqualFold(s.Metadata.Properties[property], "false")
}
