package remote

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"strconv"

	"millrace/internal/base/crc"
	"millrace/internal/base/sections"
	"millrace/internal/storage/retrying"
)

// ErrCorrupt means that bytes from the object store, or the description of an extent, are not what was written.
var ErrCorrupt = retrying.ErrCorrupt

// The areas of a bucket that hold extents: those of tiered topics, and the copies that only a backup needs.
const (
	Topics = "topics/"
	Copies = "copies/"
)

// TopicDir returns the prefix of a topic's objects in an area.
func TopicDir(area string, topic [16]byte) string { return fmt.Sprintf("%s%x/", area, topic) }

// Dir returns the prefix of a partition's objects in an area.
func Dir(area string, topic [16]byte, index int32) string {
	return fmt.Sprintf("%s%d/", TopicDir(area, topic), index)
}

// Upload identifies an extent within its partition.
type Upload struct {
	Start int64  `json:"start"`
	Epoch int32  `json:"epoch"`
	Nonce uint64 `json:"nonce"`
}

// tagShift leaves 24 bits of a nonce to the tag, and 40 to chance.
const tagShift = 40

// HasTag reports whether the upload was made with Writer.SetTag and this tag.
func (u Upload) HasTag(tag uint32) bool { return u.Nonce>>tagShift<<tagShift == uint64(tag)<<tagShift }

// Prefix returns the prefix of the names of all parts.
func (u Upload) Prefix(dir string) string {
	return fmt.Sprintf("%s%020d-%d-%016x.", dir, u.Start, u.Epoch, u.Nonce)
}

// Object returns the name of a part.
func (u Upload) Object(dir string, part int) string { return u.Prefix(dir) + strconv.Itoa(part) }

// ParseObject is the inverse of Upload.Object. It returns false for any other name.
func ParseObject(name string) (dir string, u Upload, part int, ok bool) {
	dir, file := path.Split(name)
	_, err := fmt.Sscanf(file, "%d-%d-%x.%d", &u.Start, &u.Epoch, &u.Nonce, &part)
	return dir, u, part, err == nil && u.Object(dir, part) == name
}

// Extent describes the offsets from Start up to End in the object store.
type Extent struct {
	Upload
	End   int64 `json:"end"`
	Parts int   `json:"parts"`
	// Bytes is the size of the batches.
	Bytes int64 `json:"bytes"`
	// MaxTimestamp is -1 if no record has one. Retention then goes by Wall, the entry time of the last batch.
	MaxTimestamp int64 `json:"maxTimestamp"`
	Wall         int64 `json:"wall"`
	// The index is in the last part.
	IndexAt    int64  `json:"indexAt"`
	IndexBytes int    `json:"indexBytes"`
	IndexSum   uint32 `json:"indexSum"`
}

// maxRead limits the size of an index or a block, so that a corrupt description cannot exhaust the memory.
const maxRead = 1 << 30

func appendNumbers(b []byte, values ...int64) []byte {
	for _, v := range values {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func (e *Extent) encode(b []byte) []byte {
	return appendNumbers(b, e.Start, e.End, int64(e.Epoch), int64(e.Nonce), int64(e.Parts), e.Bytes, e.MaxTimestamp, e.Wall,
		e.IndexAt, int64(e.IndexBytes), int64(e.IndexSum))
}

func decodeExtent(f *sections.Fields) (e Extent) {
	e.Start, e.End, e.Epoch, e.Nonce, e.Parts = f.Signed(), f.Signed(), f.Int32(), uint64(f.Signed()), int(f.Int32())
	e.Bytes, e.MaxTimestamp, e.Wall = f.Signed(), f.Signed(), f.Signed()
	e.IndexAt, e.IndexBytes, e.IndexSum = f.Signed(), int(f.Int32()), uint32(f.Signed())
	if !e.valid() {
		f.Fail()
	}
	return e
}

func (e *Extent) valid() bool {
	return e.Start >= 0 && e.End > e.Start && e.Parts > 0 && e.Bytes >= 0 && e.IndexAt >= 0 && e.IndexBytes > 0 && e.IndexBytes <= maxRead
}

const footerBytes = 128

func (e *Extent) footer() []byte {
	b := e.encode(make([]byte, 0, footerBytes))[:footerBytes-4]
	return binary.LittleEndian.AppendUint32(b, crc.Checksum(b))
}

func decodeFooter(b []byte) (Extent, bool) {
	f := sections.Fields{Left: b}
	e := decodeExtent(&f)
	return e, !f.Bad && bytes.Equal(e.footer(), b)
}
