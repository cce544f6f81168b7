package group

import "millrace/net/wire"

// refusal is an error that a request is answered with.
type refusal struct {
	code    ErrorCode
	message string
}

func refuse(code ErrorCode, message string) *refusal { return &refusal{code, message} }

// to is the answer to a request; nil when nobody asked.
func (e *refusal) to(r Request) Response {
	switch r := r.(type) {
	case *ConsumerHeartbeatRequest:
		return &ConsumerHeartbeatResponse{Error: e.code, ErrorMessage: e.message}
	case *KindRequest:
		return &KindResponse{Error: e.code, ErrorMessage: e.message}
	case *JoinRequest:
		return &JoinResponse{Error: e.code, MemberID: r.MemberID, Generation: -1}
	case *SyncRequest, *HeartbeatRequest, *LeaveRequest:
		return ErrorResponse(r, e.code)
	}
	return nil
}

// encoded ends an operation: what it wrote, or why that cannot be.
func (w *writer) encoded(out outcome) (outcome, *refusal) {
	if w.err != nil {
		return outcome{}, refuse(wire.ErrUnknownServerError, "A record cannot be encoded.")
	}
	out.records, out.size = w.records, w.size()
	return out, nil
}
