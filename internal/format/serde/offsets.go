package serde

import (
	"errors"
	"fmt"

	"millrace/internal/format/schema"
	"millrace/net/wire"
)

// offsetsType is a type of record in __consumer_offsets. Its key is the type's number, a group and, if second is not empty, a string
// with that meaning. Its value is a version and a message.
type offsetsType struct {
	name, second string
	// value is nil for a type of which only tombstones are written.
	value      func() decodable
	maxVersion int16
}

type decodable interface {
	Decode(r *wire.Reader, version int16)
}

func newMessage[T any, P interface {
	*T
	decodable
}]() decodable {
	return P(new(T))
}

const offsetCommit = "offset-commit"

// offsetsTypes has the types that node/group and its packages write.
var offsetsTypes = map[int16]offsetsType{
	0:  {offsetCommit, "topic", newMessage[wire.OffsetCommitValue], 4},
	1:  {offsetCommit, "topic", newMessage[wire.OffsetCommitValue], 4},
	2:  {"group-metadata", "", newMessage[wire.GroupMetadataValue], 4},
	3:  {"consumer-group-metadata", "", newMessage[wire.ConsumerGroupMetadataValue], 0},
	4:  {"consumer-group-partition-metadata", "", nil, 0},
	5:  {"consumer-group-member", "member", newMessage[wire.ConsumerGroupMemberMetadataValue], 0},
	6:  {"consumer-group-target-metadata", "", newMessage[wire.ConsumerGroupTargetAssignmentMetadataValue], 0},
	7:  {"consumer-group-target-assignment", "member", newMessage[wire.ConsumerGroupTargetAssignmentMemberValue], 0},
	8:  {"consumer-group-current-assignment", "member", newMessage[wire.ConsumerGroupCurrentMemberAssignmentValue], 0},
	16: {"consumer-group-regex", "regex", newMessage[wire.ConsumerGroupRegularExpressionValue], 0},

	10:    {"share-group-member", "member", newMessage[wire.ShareGroupMemberMetadataValue], 0},
	11:    {"share-group-metadata", "", newMessage[wire.ShareGroupMetadataValue], 0},
	12:    {"share-group-target-metadata", "", newMessage[wire.ShareGroupTargetAssignmentMetadataValue], 0},
	13:    {"share-group-target-assignment", "member", newMessage[wire.ShareGroupTargetAssignmentMemberValue], 0},
	14:    {"share-group-current-assignment", "member", newMessage[wire.ShareGroupCurrentMemberAssignmentValue], 0},
	15:    {"share-group-partitions", "", newMessage[wire.ShareGroupStatePartitionMetadataValue], 0},
	10015: {"share-group-topic", "topicIdHex", newMessage[shareTopic], 0},

	17: {"streams-group-metadata", "", newMessage[wire.StreamsGroupMetadataValue], 0},
	19: {"streams-group-member", "member", newMessage[wire.StreamsGroupMemberMetadataValue], 0},
	20: {"streams-group-target-metadata", "", newMessage[wire.StreamsGroupTargetAssignmentMetadataValue], 0},
	21: {"streams-group-target-assignment", "member", newMessage[wire.StreamsGroupTargetAssignmentMemberValue], 0},
	22: {"streams-group-current-assignment", "member", newMessage[wire.StreamsGroupCurrentMemberAssignmentValue], 0},
	23: {"streams-group-topology", "", newMessage[wire.StreamsGroupTopologyValue], 0},
}

const (
	maxOffsetsBytes = 4 << 20
	// offsetsExpansion estimates the memory of a decoded message and its JSON, for each of its bytes.
	offsetsExpansion = 64
)

func readOffsetsType(r *wire.Reader) (offsetsType, error) {
	number := r.Int16()
	if r.Err() != nil {
		return offsetsType{}, errors.New("the key has no record type")
	}
	t, known := offsetsTypes[number]
	if !known {
		return t, fmt.Errorf("the key has the unknown record type %d", number)
	}
	return t, nil
}

func decodeOffsetsKey(key []byte) ([]byte, error) {
	r := wire.NewReader(key)
	t, err := readOffsetsType(r)
	if err != nil {
		return nil, err
	}
	w := &messageWriter{}
	w.out = append(w.out, '{')
	w.member("type", t.name)
	w.member("group", r.String())
	if t.second != "" {
		w.member(t.second, r.String())
	}
	if t.name == offsetCommit {
		w.member("partition", r.Int32())
	}
	r.ExpectEnd()
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("as %s: %w", t.name, err)
	}
	return w.finish()
}

func decodeOffsetsValue(key, value []byte) ([]byte, error) {
	t, err := readOffsetsType(wire.NewReader(key))
	if err != nil {
		return nil, err
	}
	r := wire.NewReader(value)
	version := r.Int16()
	switch {
	case len(value) > maxOffsetsBytes:
		return nil, fmt.Errorf("it has %d bytes, and at most %d are decoded", len(value), maxOffsetsBytes)
	case t.value == nil:
		return nil, fmt.Errorf("only tombstones of %s are supported", t.name)
	case version < 0 || version > t.maxVersion:
		return nil, fmt.Errorf("version %d of %s is unknown", version, t.name)
	}
	defer schema.Reserve(offsetsExpansion * len(value))()
	message := t.value()
	message.Decode(r, version)
	r.ExpectEnd()
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("as version %d of %s: %w", version, t.name, err)
	}
	w := &messageWriter{}
	if group, ok := message.(*wire.GroupMetadataValue); ok {
		w.consumers = group.ProtocolType == "consumer"
	}
	w.out = append(w.out, '{')
	w.member("version", version)
	w.fields(message)
	return w.finish()
}

// shareTopic is Millrace's own record of a share group's queues in one topic: topicState in node/group/sharegroup.
type shareTopic struct {
	Topic                         string
	SubscribedAt                  logPosition
	InitialPartitions, Partitions int32
	Orders                        []shareOrder
}

// logPosition is a position in __consumer_offsets.
type logPosition struct {
	LeaderEpoch int32
	Offset      int64
}

type shareOrder struct {
	Partition   int32
	OrderedAt   logPosition
	StartOffset int64
	Pending     bool
}

func (t *shareTopic) Decode(r *wire.Reader, _ int16) {
	position := func() logPosition { return logPosition{r.Int32(), r.Int64()} }
	*t = shareTopic{r.String(), position(), r.Int32(), r.Int32(), []shareOrder{}}
	for r.Err() == nil && r.Remaining() > 0 {
		t.Orders = append(t.Orders, shareOrder{r.Int32(), position(), r.Int64(), r.Bool()})
	}
}

// offsetOrigin is Millrace's own field in an offset of a mirrored topic: origin in node/group.
type offsetOrigin struct {
	Owner        int8
	Import       int64
	Since        int64
	SourceOffset int64
}

func (o *offsetOrigin) Decode(r *wire.Reader, _ int16) {
	*o = offsetOrigin{r.Int8(), r.Int64(), r.Int64(), r.Int64()}
}

// embedded returns the message in a field of bytes. It returns the bytes if they are none, since clients choose them freely.
// consumers reports that the members use Kafka's consumer protocol.
func embedded(field string, data []byte, consumers bool) any {
	const maxProtocolVersion = 3 // later versions only append fields
	r := wire.NewReader(data)
	var message decodable
	var version int16
	switch {
	case field == "MillraceOrigin":
		message = new(offsetOrigin)
	case field == "Subscription" && consumers:
		message, version = new(wire.ConsumerProtocolSubscription), r.Int16()
	case field == "Assignment" && consumers:
		message, version = new(wire.ConsumerProtocolAssignment), r.Int16()
	}
	if message == nil || version < 0 {
		return data
	}
	message.Decode(r, min(version, maxProtocolVersion))
	if r.Err() != nil {
		return data
	}
	return message
}
