package wal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/node/host"
)

// logFile is an open log file in one generation. What readers use of it is immutable; reusing the file on disk creates
// a new logFile.
type logFile struct {
	header fileHeader
	name   string
	handle host.File
	// ref counts one reference for the log, until the file is retired, and one for each read in progress. The file is
	// not reused before the count reaches zero.
	ref      *host.Ref
	contents contents
}

// logFileMode bypasses the page cache and makes each write durable before it returns.
var logFileMode = host.Mode{Direct: true, Durable: true}

const (
	logSuffix   = ".wal"   // a file with a durable header
	spareSuffix = ".spare" // a file kept for reuse, which recovery does not read
)

func fileName(dir string, number uint64, suffix string) string {
	return fmt.Sprintf("%s/%016x%s", dir, number, suffix)
}

// parseFileName returns the file number in a base name produced by fileName, or false if base is not such a name with
// the given suffix.
func parseFileName(base, suffix string) (uint64, bool) {
	digits, ok := strings.CutSuffix(base, suffix)
	if !ok || len(digits) != 16 || strings.ToLower(digits) != digits {
		return 0, false
	}
	number, err := strconv.ParseUint(digits, 16, 64)
	return number, err == nil
}

// fileList is a list of log files in ascending order of file number.
type fileList []*logFile

// find returns the file with the given number, or nil.
func (fs fileList) find(number uint64) *logFile {
	for _, f := range slices.Backward(fs) {
		if f.header.number == number {
			return f
		}
	}
	return nil
}

// view is an immutable snapshot of the log's files for readers. The writer publishes a new one whenever it adds or
// frees a file.
type view struct {
	files fileList
	// moved maps the original location of each relocated entry, which callers still hold, to that of its copy.
	moved map[Location]Location
}

// locate returns the location of the record's copy if it was relocated, and otherwise at.
func (v *view) locate(at Location) Location {
	if to, ok := v.moved[at]; ok {
		return to
	}
	return at
}
