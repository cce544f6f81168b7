package group

// OffsetRecord is a record of the offsets topic that commits an offset, or with the Offset -1 deletes one.
type OffsetRecord struct {
	Group, Topic string
	Partition    int32
	Offset       int64
}

// ReadOffset decodes a record of the offsets topic. It returns false for any other kind of record, and for a malformed one.
func ReadOffset(r Record) (OffsetRecord, bool) {
	key, err := decodeKey(r.Key)
	if err != nil || key.kind != keyOffset {
		return OffsetRecord{}, false
	}
	o := OffsetRecord{Group: key.offset.group, Topic: key.offset.topic, Partition: key.offset.partition, Offset: -1}
	if r.Value == nil {
		return o, true
	}
	v, err := decodeCommitted(r.Value)
	o.Offset = v.offset
	return o, err == nil
}

// ValueWithOffset returns the value of a commit with another offset. It drops the leader epoch, which was that of the
// old offset.
func ValueWithOffset(r Record, offset int64) ([]byte, error) {
	v, err := decodeCommitted(r.Value)
	if err != nil {
		return nil, err
	}
	v.offset, v.leaderEpoch = offset, -1
	changed, err := offsetRecord(offsetKey{}, v)
	return changed.Value, err
}
