package group

import (
	"millrace/node/group/kind"
	"millrace/node/host"
)

// Now is the time of a call: timers run on the monotonic clock, timestamps in records on the wall clock.
type Now struct {
	Instant    host.Instant
	WallMillis int64 // milliseconds since 1970
	// LeadMillis is how far the wall clock is known to be ahead. It does not count towards an expiry.
	LeadMillis int64
}

// Input is one request. Tag is returned with its reply, and must be nonzero and unique among pending
// requests.
type Input struct {
	Tag     uint64
	Request Request
}

// Request is a pointer to one of this package's request types. The coordinator may retain a request's strings
// after the call, but not its byte slices.
type Request interface{ request() }

// Response is a pointer to one of this package's response types. Its byte slices must not be modified.
type Response interface{ response() }

// Reply is the response to the request with this tag. The response type corresponds to the request type.
type Reply struct {
	Tag      uint64
	Response Response
}

// Record is one record of __consumer_offsets. A nil value is a tombstone.
type Record = kind.Record

// Append is a batch to append atomically to the partition. Its outcome is reported by Committed or Failed.
type Append struct {
	Token   uint64
	Records []Record
	// Creator is the principal to which the records' group is charged, or "". It is to be stored beside the last
	// record that has a value, and passed to Apply in the Producer.
	Creator string
	// Transaction is the records' transaction, or nil outside of transactions. Marker is set for the end of a
	// transaction.
	Transaction *Transaction
	Marker      any
}

// Output is the work that a call requests from its caller.
type Output struct {
	Appends []Append
	Replies []Reply
	// Begun lists the rebalances that the call started.
	Begun []Begun
	// Work is what groups ask of the broker, such as sharegroup.Orders.
	Work []any
}

// ErrorResponse returns a response to r with only this error, in the field where Kafka puts it. It is also
// for callers that reject a request before it reaches a coordinator.
func ErrorResponse(r Request, code ErrorCode) Response {
	switch r := r.(type) {
	case *JoinRequest:
		return &JoinResponse{Error: code, MemberID: r.MemberID, Generation: -1}
	case *SyncRequest:
		return &SyncResponse{Error: code}
	case *HeartbeatRequest:
		return &HeartbeatResponse{Error: code}
	case *LeaveRequest:
		return &LeaveResponse{Error: code}
	case *OffsetCommitRequest:
		return commitError(r, code)
	case *OffsetFetchRequest:
		return &OffsetFetchResponse{Error: code}
	case *MirrorRequest:
		return &MirrorResponse{Error: code}
	case *OffsetDeleteRequest:
		return &OffsetDeleteResponse{Error: code}
	case *DescribeRequest:
		out := &DescribeResponse{}
		for _, id := range r.GroupIDs {
			out.Groups = append(out.Groups, Description{Error: code, GroupID: id})
		}
		return out
	case *ListRequest:
		return &ListResponse{Error: code}
	case *DeleteRequest:
		out := &DeleteResponse{}
		for _, id := range r.GroupIDs {
			out.Groups = append(out.Groups, DeletedGroup{GroupID: id, Error: code})
		}
		return out
	case *TopicsDeletedRequest:
		return &TopicsDeletedResponse{Error: code}
	case *StoryRequest:
		return &StoryResponse{Error: code}
	case *ReadersRequest:
		return &ReadersResponse{Error: code}
	case *ObserveRequest:
		return &ObserveResponse{Error: code}
	case *EndTransactionRequest:
		return &EndTransactionResponse{Error: code}
	case *ConsumerHeartbeatRequest:
		return &ConsumerHeartbeatResponse{Error: code}
	case *KindRequest:
		return &KindResponse{Error: code}
	case *ConsumerDescribeRequest:
		return &ConsumerDescribeResponse{GroupID: r.GroupID, Error: code}
	}
	panic("group: a request of an unknown type")
}
