package group

// Settlement is an operator's decision between a group's offsets on the two sides of a rolling mirror.
type Settlement uint8

// The settlements. The zero value decides nothing.
const (
	// SettleHere keeps the offset here, and accepts that the source has another one or none.
	SettleHere Settlement = iota + 1
	// SettleSource returns the offset to the source.
	SettleSource
	// SettleEqual returns it only if the source has the same one, as after `mirror copy-back`.
	SettleEqual
)

// SourceRecord says what an offset has recorded about its counterpart at the source.
type SourceRecord uint8

// The records. The zero value means that the source is not known to have had an offset.
const (
	// SourcePresent means that the source had one when it was last read.
	SourcePresent SourceRecord = iota + 1
	// SourceVanished means that it has expired or was deleted since the group moved.
	SourceVanished
)

func (o origin) record() SourceRecord {
	switch {
	case o.source >= 0:
		return SourcePresent
	case o.source == sourceVanished:
		return SourceVanished
	}
	return 0
}

// followMoved is followSource for an offset that has moved through a rolling mirror. The order of two commits does not
// show which is right, because an old instance may run at the source for a moment. So only a settlement changes the
// offset, and it is reported as OwnerBoth for as long as the recorded offset of the source differs from the real one.
func followMoved(was committed, s SourceOffset, consumed bool, number uint64, now int64) (committed, Owner) {
	from := was.origin
	accept := func(source int64) (committed, Owner) {
		was.origin, was.expireMillis = origin{OwnerHere, from.number, from.since, source}, -1
		return was, OwnerHere
	}
	s.Limit = max(s.Limit, was.offset) // the end may have been read before the last commit
	copied := copyOf(s, number, now, now)
	returns := s.Settle == SettleSource || (s.Settle == SettleEqual && s.Offset == was.offset)
	lastCommitSeenLate := consumed && from.owner == OwnerMoving && from.source >= 0
	switch {
	case s.Assumed:
		return was, from.owner
	case s.Offset < 0 && s.Settle != 0:
		return accept(sourceNone)
	case s.Offset < 0 && from.source >= 0:
		return accept(sourceVanished)
	case s.Offset < 0:
		return was, from.owner
	case returns && !consumed:
		return copied, OwnerSource
	case s.Settle == SettleHere, from.source == s.Offset, from.source == sourceUnknown, lastCommitSeenLate:
		return accept(s.Offset)
	case !consumed && from.source == was.offset && s.Offset > was.offset: // it has read nothing here
		return copied, OwnerSource
	}
	// Not even a higher offset is followed: the group may have begun there by auto.offset.reset, and skipped records.
	return was, OwnerBoth
}
