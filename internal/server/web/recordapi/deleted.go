package recordapi

import (
	"fmt"
	"net/http"
	"strings"
)

// deletion is the offsets of a partition that were deleted before a reader reached them.
type deletion struct {
	partition   int32
	first, last int64
}

// noteDeleted records that a reader continues at the start of the log, if that is after its cursor.
func (r *reader) noteDeleted(at cursor, logStart int64) {
	if at.offset < logStart {
		r.deleted = append(r.deleted, deletion{at.partition, at.offset, logStart - 1})
	}
}

// setDeletedHeader tells the reader of a page, as in "0:10-59,1:4-4".
func setDeletedHeader(h http.Header, deleted []deletion) {
	var list []string
	for _, d := range deleted {
		list = append(list, fmt.Sprintf("%d:%d-%d", d.partition, d.first, d.last))
	}
	if len(list) > 0 {
		h.Set("Deleted-Records", strings.Join(list, ","))
	}
}

// addDeleted tells the reader of a stream. The events have no id, so a client that misses one gets it again.
func (e *events) addDeleted() {
	for _, d := range e.reader.deleted {
		e.buffer = append(e.buffer, "event: deleted\ndata: "...)
		e.buffer = fmt.Appendf(e.buffer, `{"partition":%d,"first":%d,"last":%d}`+"\n\n", d.partition, d.first, d.last)
	}
	e.reader.deleted = nil
}
