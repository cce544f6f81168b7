package entry

// NewLeadership returns the data of the entry that gives a leadership its random id.
func NewLeadership(id uint64) []byte {
	rec := Record{Kind: KindLeadership, Number: id}
	data := rec.AppendTo(Begin(nil, 0))
	End(data, 1)
	return data
}

// Leadership returns the id in data from NewLeadership, or false for the data of any other entry.
func Leadership(data []byte) (id uint64, ok bool) {
	if len(data) != HeaderSize+headSize || data[HeaderSize] != KindLeadership {
		return 0, false
	}
	var rec Record
	rec.get(data[HeaderSize:])
	return rec.Number, true
}
