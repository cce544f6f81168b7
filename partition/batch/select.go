package batch

// minCompressed is the size of records from which Select compresses them again.
const minCompressed = 1 << 10

// Select returns a batch of the remaining records below end for which keep returns true, or nil if there are none. As
// after compaction, it has the offset range and the producer of the original. It ends the iteration. c may be nil.
func (r *Records) Select(end int64, c *Coders, keep func(offset, timestamp int64) bool) ([]byte, error) {
	h := r.header
	h.Count = 0
	var body []byte
	var f raw
	for ; r.left > 0; r.left-- {
		next := f.parse(r.body, r.at)
		if next == bad {
			return nil, r.invalid()
		}
		offset, timestamp := h.BaseOffset+int64(f.offsetDelta), h.BaseTimestamp+f.timestampDelta
		if offset >= end {
			break
		}
		if h.LogAppendTime() {
			timestamp = h.MaxTimestamp
		}
		if keep(offset, timestamp) {
			body = append(body, r.body[r.at:next]...)
			h.Count++
		}
		r.at = next
	}
	if h.Count == 0 {
		return nil, nil
	}
	if len(body) < minCompressed {
		h.Attributes &^= int16(h.Codec())
	}
	return seal(nil, h, body, c)
}

func (r *Records) invalid() error {
	return refuse(InvalidRecord, "a record of the batch at offset %d has an invalid structure", r.header.BaseOffset)
}
