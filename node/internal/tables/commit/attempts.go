package commit

import (
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
)

// maxRemembered limits the objects of earlier attempts. Those of forgotten attempts stay in the bucket.
const maxRemembered = 256

// attempt is a commit that is not known to have succeeded.
type attempt struct {
	objects []string
	// These identify the table and the snapshot. They are zero if the request was never sent.
	uuid               string
	snapshot, sequence int64
}

func (t *Table) remember(a attempt) {
	if len(a.objects) == 0 {
		return
	}
	objects := 0
	for i, earlier := range slices.Backward(t.attempts) {
		if objects += len(earlier.objects); objects > maxRemembered {
			t.attempts = slices.Delete(t.attempts, 0, i+1)
			break
		}
	}
	t.attempts = append(t.attempts, a)
}

// claim returns the URLs of the files that were written for s, and not claimed before.
func (t *Table) claim(s *State, files []iceberg.DataFile) (urls []string) {
	prefix := canonicalURL(t.url(s.DataPrefix()))
	for _, f := range files {
		if url := canonicalURL(f.Path); strings.HasPrefix(url, prefix) && !s.claimed[url] {
			s.claimed[url] = true
			urls = append(urls, f.Path)
		}
	}
	return urls
}

// Discard lets Maintain delete files that were written for s. It ignores those given to Append.
func (t *Table) Discard(s *State, files []iceberg.DataFile) {
	t.remember(attempt{objects: t.claim(s, files)})
}

// failed reports whether the commit has not taken effect and never can. The absence of its snapshot is no proof: that
// may have expired, and later snapshots still have its files.
func (a attempt) failed(m *iceberg.Metadata) bool {
	return a.snapshot == 0 || (a.uuid == m.UUID && slices.ContainsFunc(m.Snapshots, func(s iceberg.Snapshot) bool {
		return s.SequenceNumber == a.sequence && s.ID != a.snapshot
	}))
}

// removeFailed deletes the objects of failed attempts, and keeps only the attempts that are undecided.
func (t *Table) removeFailed(s *State, work *Work) error {
	for i, a := range slices.Backward(t.attempts) {
		if a.failed(s.Metadata) {
			if err := t.remove(s, a.objects, work); err != nil {
				return err
			}
		} else if a.uuid == s.Metadata.UUID && a.sequence > s.Metadata.LastSequenceNumber {
			continue
		}
		t.attempts = slices.Delete(t.attempts, i, i+1)
	}
	return nil
}
