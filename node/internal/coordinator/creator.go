package coordinator

import (
	"encoding/binary"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/partition/batch"
)

// creatorHeader is the key of the record header that names the principal which has created a group or a transactional
// id. Each batch repeats it, so compaction keeps it for as long as the state exists, and it needs no tombstone.
const creatorHeader = "creator"

// NameCreator adds the creator's header to the last record that has a value, if the feature level has that header.
// The tombstones of a group that changes its type come before that record, so a replay ends with the creator.
func (a *Append) NameCreator(image *catalog.Image, principal string) {
	if principal == "" || image.Level() < level.Fourteen {
		return
	}
	for i, r := range slices.Backward(a.Records) {
		if r.Value != nil {
			a.Records[i].Headers = []batch.RecordHeader{{Key: []byte(creatorHeader), Value: []byte(principal)}}
			// The lengths of the header's key and value are added, and that of the record may grow.
			a.Allowance += len(creatorHeader) + len(principal) + 2*binary.MaxVarintLen32
			return
		}
	}
}

// Creators reads the creators in a log. It keeps one copy of each name, which all state of that principal shares.
type Creators map[string]string

// Of returns the creator that a record names, or "".
func (c Creators) Of(r *batch.Record) string {
	for _, h := range r.Headers {
		if string(h.Key) != creatorHeader {
			continue
		}
		principal, seen := c[string(h.Value)]
		if !seen {
			principal = string(h.Value)
			c[principal] = principal
		}
		return principal
	}
	return ""
}
