package batch

import "slices"

// Part is some consecutive records of a batch, decompressed. It is immutable, and shares no memory with other parts.
type Part struct {
	// End is the offset at which the next part begins. For the last it is the end of the batch.
	End   int64
	count int32
	body  []byte
}

// Size is the length of the part's records, in bytes.
func (p *Part) Size() int { return len(p.body) }

// Split copies the remaining records into at least one part. A part ends once it has so many bytes or records. It ends the iteration.
func (r *Records) Split(bytes int, records int32) ([]*Part, error) {
	var parts []*Part
	var f raw
	from, count := r.at, int32(0)
	for ; r.left > 0; r.left-- {
		next := f.parse(r.body, r.at)
		if next == bad {
			return nil, r.invalid()
		}
		if count >= records || r.at-from >= bytes {
			parts = append(parts, &Part{r.header.BaseOffset + int64(f.offsetDelta), count, slices.Clone(r.body[from:r.at])})
			from, count = r.at, 0
		}
		r.at = next
		count++
	}
	return append(parts, &Part{r.header.LastOffset() + 1, count, slices.Clone(r.body[from:r.at])}), nil
}

// ReadParts starts an iteration over some parts of the batch with a header. They must ascend.
func ReadParts(h *Header, parts []*Part) *Records {
	r := &Records{header: *h}
	for i, p := range parts {
		if i == 0 {
			r.body = slices.Clip(p.body) // so that append copies it
		} else {
			r.body = append(r.body, p.body...)
		}
		r.left += p.count
	}
	return r
}
