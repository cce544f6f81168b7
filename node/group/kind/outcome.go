package kind

import (
	"fmt"

	"millrace/net/wire"
)

// Outcome is the result of evaluating an operation.
type Outcome struct {
	// Error refuses the operation. Only Message is used then.
	Error   wire.ErrorCode
	Message string

	Records []Record
	Reply   any
	// Rebalance is set if the records begin a new group epoch.
	Rebalance *Rebalance
	// ReplacesClassic deletes the empty classic group with the same ID, but not its offsets.
	ReplacesClassic bool
	// Accepted runs when the leader's group has the records, and Stored when they are durable. Either may be nil.
	Accepted, Stored func()
}

// Rebalance is a new group epoch and its cause. If a member is named, Why continues a sentence that begins with it.
type Rebalance struct {
	Epoch  int32
	Member *Member
	Why    string
}

// Refuse returns the outcome of a refused operation.
func Refuse(code wire.ErrorCode, format string, args ...any) Outcome {
	return Outcome{Error: code, Message: fmt.Sprintf(format, args...)}
}

// Refused reports whether the operation is refused.
func (o *Outcome) Refused() bool { return o.Error != wire.ErrNone }

// NotFound refuses a request for a group that does not exist or is of another kind than the named one.
func NotFound(env *Env, kind string) Outcome {
	if env.Rival != NoRival {
		return Refuse(wire.ErrGroupIdNotFound, "Group %s is not a %s group.", env.GroupID, kind)
	}
	return Refuse(wire.ErrGroupIdNotFound, "Group %s not found.", env.GroupID)
}

// UnknownMember refuses a request of a member that the group does not have.
func UnknownMember(env *Env, member string) Outcome {
	return Refuse(wire.ErrUnknownMemberId, "Member %s is not a member of group %s.", member, env.GroupID)
}

// FencedEpoch refuses a heartbeat whose member epoch differs from the known one.
func FencedEpoch(kind string, received, known int32) Outcome {
	relation := "smaller"
	if received > known {
		relation = "greater"
	}
	return Refuse(wire.ErrFencedMemberEpoch, "The %s group member has a %s member epoch (%d) than the one known by the group "+
		"coordinator (%d). The member must abandon all its partitions and rejoin.", kind, relation, received, known)
}

// Full refuses a new member of a group that has reached its limit.
func Full(kind string, limit int) Outcome {
	return Refuse(wire.ErrGroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members.", kind, limit)
}
