package adminapi

import (
	"fmt"

	"millrace/node/access"
)

// CallMirrorQueue asks the leader of a partition which offsets a share group has finished.
const CallMirrorQueue Call[MirrorQueueRequest, MirrorQueue] = "mirror.queue"

// MirrorQueueRequest asks for the finished offsets from From on.
type MirrorQueueRequest struct {
	Queue QueueID `json:"queue"`
	From  int64   `json:"from"`
}

// MirrorQueue is a part of a queue's finished offsets.
type MirrorQueue struct {
	// Start is the queue's start offset, or -1 if the group has delivered nothing since its offset was last set.
	Start int64 `json:"start"`
	// Finished ascend, and are above Start. More means that further ones follow the last.
	Finished []OffsetRange `json:"finished,omitempty"`
	More     bool          `json:"more,omitempty"`
}

// OffsetRange is the offsets from First up to, but not including, End.
type OffsetRange struct {
	First int64 `json:"first"`
	End   int64 `json:"end"`
}

// CallMirrorGrants asks where the retention holds of share groups, and the copies in their dead letters, are permitted.
const CallMirrorGrants Call[MirrorGrantsRequest, MirrorGrantsResponse] = "mirror.grants"

// MirrorGrantsRequest names the groups.
type MirrorGrantsRequest struct {
	Groups []MirrorGroupTopics `json:"groups"`
}

// MirrorGroupTopics is a group with the topics that it reads.
type MirrorGroupTopics struct {
	Group  []byte   `json:"group"`
	Topics []string `json:"topics,omitempty"`
}

// MirrorGrantsResponse has an entry for each group of the request.
type MirrorGrantsResponse struct {
	Groups []MirrorGrants `json:"groups"`
}

// MirrorGrants are the recorded permissions of a group's configs. A config without a record applies in all topics.
type MirrorGrants struct {
	Hold   *MirrorHoldGrant   `json:"hold,omitempty"`
	Copies *MirrorCopiesGrant `json:"copies,omitempty"`
}

// MirrorHoldGrant has the permitted size of a hold by topic. Setter has set it while the group had no topic.
type MirrorHoldGrant struct {
	Setter *access.Who      `json:"setter,omitempty"`
	Topics map[string]int64 `json:"topics,omitempty"`
}

// MirrorCopiesGrant has the topics whose records may be copied. Setter has configured the dead letters.
type MirrorCopiesGrant struct {
	Setter *access.Who `json:"setter"`
	Topics []string    `json:"topics,omitempty"`
}

// MaxMirrorGrants is the limit on the groups of a request.
const MaxMirrorGrants = 500

// Validate keeps a small request from causing a large response.
func (q MirrorGrantsRequest) Validate() error {
	seen := map[string]bool{}
	for _, g := range q.Groups {
		seen[string(g.Group)] = true
	}
	if len(seen) < len(q.Groups) || len(seen) > MaxMirrorGrants {
		return fmt.Errorf("a request has at most %d groups, and each only once", MaxMirrorGrants)
	}
	return nil
}
