package kind

import (
	"fmt"

	"millrace/net/wire"
)

// Record is one record of __consumer_offsets. A nil value is a tombstone.
type Record struct {
	Key   []byte
	Value []byte
}

// Key is the key of a record: a 16-bit type, a group ID and, if Named, a second string. Strings have a 16-bit length.
type Key struct {
	Type        int16
	Group, Name string
	Named       bool
}

// GroupKey returns a key that consists of a group ID.
func GroupKey(typ int16, group string) Key { return Key{Type: typ, Group: group} }

// NamedKey returns a key that consists of a group ID and a name, such as a member ID.
func NamedKey(typ int16, group, name string) Key { return Key{typ, group, name, true} }

// Put adds a record whose value has version 0, or a tombstone for a nil value. It refuses the operation if a string is too long.
func (o *Outcome) Put(key Key, value wire.Record) {
	var r Record
	var err error
	// The keys of all kinds have the encoding of a consumer group's.
	var fields wire.Record = &wire.ConsumerGroupMetadataKey{GroupId: key.Group}
	if key.Named {
		fields = &wire.ConsumerGroupMemberMetadataKey{GroupId: key.Group, MemberId: key.Name}
	}
	r.Key, err = wire.AppendRecord([]byte{byte(key.Type >> 8), byte(key.Type)}, fields, 0)
	if err == nil && value != nil {
		r.Value, err = wire.AppendRecord([]byte{0, 0}, value, 0)
	}
	if err != nil {
		o.Error, o.Message = wire.ErrUnknownServerError, "A record cannot be encoded."
	}
	o.Records = append(o.Records, r)
}

// Decode decodes a value of version 0 into v. For a tombstone it sets v to its defaults.
func Decode(key Key, value []byte, v wire.Record) error {
	if value == nil {
		v.SetDefaults()
		return nil
	}
	r := wire.NewReader(value)
	if version := r.Int16(); version != 0 {
		return fmt.Errorf("record of type %d in __consumer_offsets has version %d; only version 0 is supported", key.Type, version)
	}
	v.Decode(r, 0)
	r.ExpectEnd()
	if err := r.Err(); err != nil {
		return fmt.Errorf("decode record of type %d in __consumer_offsets: %w", key.Type, err)
	}
	return nil
}
