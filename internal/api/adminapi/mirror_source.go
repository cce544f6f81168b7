package adminapi

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/partition/history"
)

// The calls that a mirror makes to a Millrace source.
const (
	CallMirrorHistory  Call[MirrorHistoryRequest, MirrorHistory]   = "mirror.history"
	CallMirrorFence    Call[MirrorFenceRequest, struct{}]          = "mirror.fence"
	CallMirrorSettings Call[MirrorSettingsRequest, MirrorSettings] = "mirror.settings"
	// CallMirrorLogs goes to the leader of the partitions, and needs READ on their topics.
	CallMirrorLogs Call[MirrorLogsRequest, MirrorLogs] = "mirror.logs"
)

// MirrorLogsRequest asks for the recorded histories of partitions. With Confirm, the broker first confirms that it leads them.
type MirrorLogsRequest struct {
	Logs    []MirrorLogQuery `json:"logs"`
	Confirm bool             `json:"confirm,omitempty"`
}

// MirrorLogQuery names a partition as a fetch does. The writers of the offsets below From may be left out.
type MirrorLogQuery struct {
	Topic       string     `json:"topic"`
	TopicID     catalog.ID `json:"topicId"`
	Partition   int32      `json:"partition"`
	LeaderEpoch int32      `json:"leaderEpoch"`
	From        int64      `json:"from,omitempty"`
}

// MirrorLogs has an entry for each query.
type MirrorLogs struct {
	Logs []MirrorLog `json:"logs"`
}

// MirrorLog is a partition's log start and history. A source below feature level 8 sends only the end.
type MirrorLog struct {
	Error   wire.ErrorCode  `json:"error,omitempty"`
	Start   int64           `json:"startOffset"`
	History history.History `json:"history"`
}

// MirrorHistoryRequest asks who owns some topics.
type MirrorHistoryRequest struct {
	Topics []string `json:"topics"`
	// TakenFrom is a cluster's ID. It asks for what failovers have taken over from that cluster.
	TakenFrom string `json:"takenFrom,omitempty"`
}

// MirrorHistory is a cluster's record of failovers.
type MirrorHistory struct {
	// Topics lacks those that were never mirrored or fenced.
	Topics map[string]MirrorTopicHistory `json:"topics"`
	// ACLs and Settings were taken over, and may have been changed or removed since. Deleted are the IDs that topics which
	// were taken over and then deleted have in the other cluster.
	ACLs     []access.Entry `json:"acls,omitempty"`
	Settings []string       `json:"settings,omitempty"`
	Deleted  []catalog.ID   `json:"deleted,omitempty"`
	// Copies are the ACLs that the other cluster still owns.
	Copies []access.Entry `json:"copies,omitempty"`
}

// MirrorTopicHistory is the record of one topic. Owner is zero after a failover below feature level 7.
type MirrorTopicHistory struct {
	Owner     catalog.Ownership `json:"owner"`
	Mirroring bool              `json:"mirroring,omitempty"`
	Cutover   MirrorCutover     `json:"cutover,omitzero"`
}

// MirrorCutover says where a topic has failed over.
type MirrorCutover struct {
	// Source is the topic's ID at the source.
	Source catalog.ID `json:"source"`
	// Ends are the partitions' ends, Stable their last stable offsets, and Fetched how far the source's records are in this
	// cluster by now. All are -1 for a partition that had no leader.
	Ends    []int64 `json:"ends"`
	Stable  []int64 `json:"stable"`
	Fetched []int64 `json:"fetched"`
	// Planned is recorded from feature level 11 on.
	Planned bool `json:"planned,omitempty"`
}

// MirrorFenceRequest makes topics refuse producers, in favour of another cluster. It succeeds once all their partitions do.
type MirrorFenceRequest struct {
	Topics  []string `json:"topics"`
	Cluster string   `json:"cluster"`
	// Lift removes that cluster's fences, except those of a later Attempt.
	Lift    bool   `json:"lift,omitempty"`
	Attempt uint64 `json:"attempt"`
}

// MirrorSettingsRequest asks for the settings, unless they still have the digest Known.
type MirrorSettingsRequest struct {
	Known string `json:"known,omitempty"`
}

// MirrorSettings are the users, quotas and group configs of a cluster.
type MirrorSettings struct {
	Records []catalog.Record `json:"records"`
	Digest  string           `json:"digest"`
}
