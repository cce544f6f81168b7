package serde

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"regexp"
)

// HeadBytes is how much of a file suffices to tell its kind.
const HeadBytes = 64 << 10

// FileKind is a format of files whose lines are no records.
type FileKind struct {
	// Name completes "the file is".
	Name string
	// Remedy says how to get a record for each line.
	Remedy string
}

// binaryKinds are found by their first bytes. Each signature is one that no text has.
var binaryKinds = []struct {
	signature string
	FileKind
}{
	{"\x1f\x8b\x08", FileKind{"compressed with gzip", "decompress it first, as with `gzip -dc`"}},
	{"\x28\xb5\x2f\xfd", FileKind{"compressed with zstd", "decompress it first, as with `zstd -dc`"}},
	{"\xfd7zXZ\x00", FileKind{"compressed with xz", "decompress it first, as with `xz -dc`"}},
	{"\x04\x22\x4d\x18", FileKind{"compressed with lz4", "decompress it first, as with `lz4 -dc`"}},
	{"PK\x03\x04", FileKind{"a zip archive", "extract it first, as with `unzip -p`"}},
	{"PK\x05\x06", FileKind{"a zip archive", "extract it first, as with `unzip -p`"}},
	{"Obj\x01", FileKind{"an Avro container", "convert it to JSON lines first, as with `avro-tools tojson`"}},
	{"PAR1", FileKind{"in the Parquet format", "convert it to JSON lines first, as with DuckDB's `COPY … TO`"}},
}

var bzip2Signature = regexp.MustCompile(`^BZh[1-9]1AY&SY`)

// IndentedJSON is JSON whose first value has several lines.
var IndentedJSON = FileKind{"indented JSON",
	"put each value on one line with `jq -c .`, or the elements of an array with `jq -c '.[]'`"}

// BinaryKindOf recognizes a compressed file or a container by its beginning.
func BinaryKindOf(head []byte) (_ FileKind, ok bool) {
	const signatureBytes = 10
	head = head[:min(len(head), signatureBytes)]
	if bzip2Signature.Match(head) {
		return FileKind{"compressed with bzip2", "decompress it first, as with `bzip2 -dc`"}, true
	}
	// A line of text may begin with PAR1, and the format goes on with control characters.
	line, _, _ := bytes.Cut(head, []byte("\n"))
	if bytes.HasPrefix(head, []byte("PAR1")) && !HasControls(line) {
		return FileKind{}, false
	}
	for _, k := range binaryKinds {
		if bytes.HasPrefix(head, []byte(k.signature)) {
			return k.FileKind, true
		}
	}
	return FileKind{}, false
}

// IsIndentedJSON reports whether decoded text begins with an object or array that goes on in further lines. The text
// may be only the beginning of a file.
func IsIndentedJSON(head []byte) bool {
	head = bytes.TrimSpace(head)
	first, _, hasMore := bytes.Cut(head, []byte("\n"))
	if !hasMore || !Structured(first) {
		return false
	}
	if OpensJSON(first) { // the rest may have comments, or other faults
		return true
	}
	d := jsontext.NewDecoder(bytes.NewReader(head), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, err := d.ReadValue()
	return len(value) > len(first) || errors.Is(err, io.ErrUnexpectedEOF)
}

// OpensJSON reports whether a line has nothing but the opening brackets of JSON.
func OpensJSON(line []byte) bool {
	return Structured(line) && len(bytes.Trim(line, "[{ \t\r")) == 0
}
