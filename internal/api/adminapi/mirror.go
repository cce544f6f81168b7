package adminapi

import (
	"slices"
	"time"
)

// The calls for mirrors. Any broker serves them for the whole cluster, except that CallMirrorVerify covers only the
// partitions that the broker leads.
const (
	CallMirrorStatus    Call[MirrorStatusRequest, MirrorReport]   = "mirror.status"
	CallMirrorCreate    Call[MirrorDefineRequest, MirrorReport]   = "mirror.create"
	CallMirrorAlter     Call[MirrorDefineRequest, MirrorReport]   = "mirror.alter"
	CallMirrorDelete    Call[MirrorDeleteRequest, MirrorReport]   = "mirror.delete"
	CallMirrorResume    Call[MirrorResumeRequest, MirrorReport]   = "mirror.resume"
	CallMirrorVerify    Call[MirrorTopicsRequest, MirrorReport]   = "mirror.verify"
	CallMirrorFailover  Call[MirrorFailoverRequest, MirrorReport] = "mirror.failover"
	CallMirrorCheck     Call[MirrorDefineRequest, MirrorReport]   = "mirror.check"
	CallMirrorOwners    Call[MirrorRequest, MirrorReport]         = "mirror.owners"
	CallMirrorFetchLate Call[MirrorTopicsRequest, MirrorReport]   = "mirror.fetch-late"
	// CallMirrorUnfence lifts fences at the source of the named mirror, or without a name in this cluster.
	CallMirrorUnfence Call[MirrorTopicsRequest, MirrorReport] = "mirror.unfence"
)

// MirrorClientID is the client id of a mirror at its source. Quotas and logs there show it, and a Millrace source recognizes
// a mirror's fetches by it.
const MirrorClientID = "millrace-mirror"

// MirrorStatusRequest requests the status of one mirror, or of all if Name is empty.
type MirrorStatusRequest struct {
	Name string `json:"name,omitempty"`
}

// MirrorDefineRequest creates a mirror, or replaces its settings.
type MirrorDefineRequest struct {
	Job
	Link MirrorLink `json:"mirror"`
	// Options are nil in a change that keeps the present ones.
	Options *MirrorOptions `json:"options,omitempty"`
	// Failback turns existing topics into mirrors.
	Failback bool `json:"failback,omitempty"`
	// Force accepts a failback although this cluster has the newer history.
	Force  bool `json:"force,omitempty"`
	DryRun bool `json:"dryRun,omitempty"`
	// Accept is the Code of a failback's preview.
	Accept string `json:"accept,omitempty"`
	// FollowRetention gives the topics of a failback the source's retention and deletions.
	FollowRetention bool `json:"followRetention,omitempty"`
	// Rolling is the pattern of the topics whose writes are forwarded. An empty one ends the
	// forwarding and the waiting of groups. Nil keeps the present one.
	Rolling *string `json:"rolling,omitempty"`
}

// MirrorResumeRequest continues paused topics, at the cost of the records that their source lacks.
type MirrorResumeRequest struct {
	MirrorTopicsRequest
	DryRun bool `json:"dryRun,omitempty"`
	// Accept is the Code of the preview.
	Accept string `json:"accept,omitempty"`
}

// MirrorDeleteRequest deletes a mirror that has failed over. Force does so although its source has late writes.
type MirrorDeleteRequest struct {
	MirrorRequest
	Force bool `json:"force,omitempty"`
}

// MirrorRequest names the mirror of an operation.
type MirrorRequest struct {
	Job
	Name string `json:"name"`
}

// MirrorTopicsRequest selects topics of a mirror.
type MirrorTopicsRequest struct {
	MirrorRequest
	// Topics is a pattern; empty for all.
	Topics string `json:"topics,omitempty"`
}

// MirrorFailoverRequest makes mirrored topics writable.
type MirrorFailoverRequest struct {
	MirrorTopicsRequest
	// Planned fails over only if the source is idle and nothing is missing.
	Planned bool `json:"planned,omitempty"`
	DryRun  bool `json:"dryRun,omitempty"`
	// Fence requires a fence at the source of a planned failover, and NoFence forbids one. With neither, a Millrace source is
	// fenced if it permits that.
	Fence   bool `json:"fence,omitempty"`
	NoFence bool `json:"noFence,omitempty"`
	// Groups is a pattern of groups that move instead of topics.
	Groups string `json:"groups,omitempty"`
	// AcceptLoss lets a planned failover proceed although share groups lose their configs, dead letters or jobs.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
}

// MirrorReport is the response to the calls for mirrors.
type MirrorReport struct {
	Outcome
	Running bool              `json:"running,omitempty"`
	Mirrors []MirrorStatus    `json:"mirrors,omitempty"`
	Lost    []MirrorLostTopic `json:"lost,omitempty"`
	// Topics is the number of topics that the new definition selects, or that were resumed.
	Topics   int              `json:"topics"`
	Failover *MirrorFailover  `json:"failover,omitempty"`
	Verified []MirrorVerified `json:"verified,omitempty"`
	// Cuts are the last records that a failback or a resume moves to lost topics. Preview has all else that it removes or replaces.
	Cuts    []MirrorCut    `json:"cuts,omitempty"`
	Preview *MirrorPreview `json:"preview,omitempty"`
	Owners  []MirrorOwner  `json:"owners,omitempty"`
	// CopiesSettings means that the checked mirror would copy users, quotas and group configs.
	CopiesSettings bool `json:"copiesSettings,omitempty"`
	// Subscriptions come with Owners: by group, the topics to which it has subscribed here, if they have failed over
	// or it has no offset in them.
	Subscriptions map[string][]string `json:"subscriptions,omitempty"`
	// Problems would keep a migration from finishing. Notes would not.
	Problems []string `json:"problems,omitempty"`
	Notes    []string `json:"notes,omitempty"`
	// TopicProblems repeats the last of the Problems, which concern one topic each, by topic.
	TopicProblems map[string]string `json:"topicProblems,omitempty"`
	// Rolling is what a check has found about a migration by rolling deploy.
	Rolling []MirrorRollingFinding `json:"rolling,omitempty"`
}

// MirrorLostTopic is a topic that keeps what a mirror has truncated from another one.
type MirrorLostTopic struct {
	Mirror string `json:"mirror"`
	Topic  string `json:"topic"`
	KeptIn string `json:"keptIn"`
	// Replaced means that it has an outdated copy of the source, instead of records that the source lacks.
	Replaced bool `json:"replaced,omitempty"`
	// TopicDeleted means that the topic which the records came from is gone. One that has its name now is another topic.
	TopicDeleted bool `json:"topicDeleted,omitempty"`
}

// MirrorStatus is the state of a mirror.
type MirrorStatus struct {
	Mirror   MirrorLink     `json:"mirror"`
	Problems []string       `json:"problems"`
	Options  *MirrorOptions `json:"options,omitempty"`
	// Notes say what is not copied, and why.
	Notes []string `json:"notes,omitempty"`
	// Groups is the number of groups whose offsets were copied at GroupsAt. GroupsInUse have members here, and keep their own.
	Groups      int           `json:"groups"`
	GroupsAt    time.Time     `json:"groupsCopiedAt,omitzero"`
	GroupsInUse []string      `json:"groupsInUse,omitempty"`
	Topics      []MirrorTopic `json:"topics"`
	// Rolling is set while the mirror forwards writes and makes groups wait.
	Rolling *MirrorRolling `json:"rolling,omitempty"`
}

// MirrorTopic is the state of a mirrored topic.
type MirrorTopic struct {
	Topic  string `json:"topic"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Lag is the number of offsets that the source was last seen to be ahead; -1 if that is unknown. LagSeconds is how far back a
	// failover would take the topic.
	Lag        int64   `json:"lag"`
	LagSeconds float64 `json:"lagSeconds"`
	// Progress is the copied share of the offsets, and SecondsLeft an estimate for the rest; -1 without one.
	Progress    float64           `json:"progress"`
	SecondsLeft float64           `json:"secondsLeft"`
	Partitions  []MirrorPartition `json:"partitions"`
	// SourceDeleted marks a paused topic that the source no longer has. It does not delay a failover.
	SourceDeleted bool `json:"sourceDeleted,omitempty"`
	// LastWrite is set by a dry run, if it is known.
	LastWrite time.Time `json:"lastWrite,omitzero"`
}

// MirrorPartition is the state of a mirrored partition.
type MirrorPartition struct {
	Partition int32 `json:"partition"`
	// Leader is -1 if no broker has reported the partition.
	Leader      int32 `json:"leader"`
	LeaderEpoch int32 `json:"leaderEpoch"`
	Start       int64 `json:"startOffset"`
	LastStable  int64 `json:"lastStableOffset"`
	End         int64 `json:"endOffset"`
	// SourceEnd is the last known high watermark of the source, or -1.
	SourceEnd  int64   `json:"sourceEndOffset"`
	LagSeconds float64 `json:"lagSeconds"`
	// Rate is in offsets per second. Skipped counts those that the source deleted before this leader could copy them.
	Rate    float64 `json:"rate"`
	Skipped int64   `json:"skipped,omitempty"`
	// Matched means that the last fetch has found the partition to be a prefix of its source.
	Matched  bool   `json:"matched"`
	Paused   bool   `json:"paused,omitempty"`
	Writable bool   `json:"writable,omitempty"`
	Reason   string `json:"reason,omitempty"`
	// ReasonCode identifies some kinds of Reason, whatever their wording.
	ReasonCode string `json:"reasonCode,omitempty"`
}

// MirrorFailover is the result of an attempt to fail over.
type MirrorFailover struct {
	// Waiting says why a planned failover cannot take place yet. Nothing else is set then, except in a dry run.
	Waiting []string `json:"waiting,omitempty"`
	// Repeated means that nothing was left to do, and that the rest is the report of the earlier failover.
	Repeated bool `json:"repeated,omitempty"`
	// Topics are as they were at the failover: their lag is what is missing.
	Topics []MirrorTopic `json:"topics"`
	// Confirmed means that the source has told its ends. Otherwise more may be missing than it was last seen to have.
	Confirmed bool `json:"confirmed"`
	// GroupsAt is when the groups' offsets were last copied. GroupsInUse have members here, and have kept their own.
	GroupsAt    time.Time `json:"groupsCopiedAt,omitzero"`
	GroupsInUse []string  `json:"groupsInUse,omitempty"`
	// RepairRegistry means that schemas are missing, so that the registry gives no ids until it is repaired.
	RepairRegistry bool `json:"repairRegistry,omitempty"`
	// Fenced means that every partition of the source has confirmed that it refuses all producers.
	Fenced bool `json:"fenced,omitempty"`
	// Missing says what is not here or may not be, besides the lag of Topics. Notes say what else an operator must know.
	Missing []string `json:"missing,omitempty"`
	Notes   []string `json:"notes,omitempty"`
	// Groups are the groups that the failover concerns, and Offsets those of their offsets that differ from the source's.
	Groups  []MirrorGroup  `json:"groups,omitempty"`
	Offsets []MirrorOffset `json:"offsets,omitempty"`
}

// MirrorVerified is the result of comparing a partition with its source, over the offsets that both have.
type MirrorVerified struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
	// Batches and Bytes were found equal. Checksum is the CRC32C of all of them.
	Batches  int64  `json:"batches"`
	Bytes    int64  `json:"bytes"`
	Checksum uint32 `json:"checksum"`
	// Compacted counts the batches that only one side has, because each compacts at its own time.
	Compacted int64 `json:"compacted"`
	// Behind counts the later offsets of the source.
	Behind int64 `json:"behind"`
	// Problem is the first difference, or why the comparison failed.
	Problem string `json:"problem,omitempty"`
}

// Complete reports whether the source has confirmed that everything it had is here.
func (f *MirrorFailover) Complete() bool {
	uncertain := func(p MirrorPartition) bool { return p.Leader < 0 || p.Paused || p.LastStable < p.End }
	return f.Confirmed && len(f.Missing) == 0 && !slices.ContainsFunc(f.Topics, func(t MirrorTopic) bool {
		return t.Lag != 0 || slices.ContainsFunc(t.Partitions, uncertain)
	})
}

// MirrorGroup is a group at the source.
type MirrorGroup struct {
	Group  string `json:"group"`
	Share  bool   `json:"share,omitempty"`
	Active bool   `json:"active"`
	// Backlog counts the offsets from its positions to the source's ends.
	Backlog int64 `json:"backlog"`
}

// MirrorOffset compares a group's offset in both clusters; -1 stands for none.
type MirrorOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Source    int64  `json:"source"`
	Here      int64  `json:"here"`
	// Kept means that the group continues at Here.
	Kept bool `json:"kept"`
}

// MirrorCut is a range of offsets that a failback removes. Both ends are -1 if the partition could not be compared.
type MirrorCut struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"startOffset"`
	End       int64  `json:"endOffset"`
}

// MirrorPreview is what an operation removes or replaces, besides its cuts.
type MirrorPreview struct {
	// Replaced are records that the source has or once had, and that move to lost topics. Deleted are first records that are not kept.
	Replaced []MirrorCut `json:"replaced,omitempty"`
	Deleted  []MirrorCut `json:"deleted,omitempty"`
	// Offsets are the committed offsets that change.
	Offsets []MirrorOffsetChange `json:"offsets,omitempty"`
	// Changes name the ACLs, users, quotas, configs and schemas that are removed or replaced.
	Changes []string `json:"changes,omitempty"`
	// Risks are the reasons for which the operation is refused unless its request has Code.
	Risks []string `json:"risks,omitempty"`
	Code  string   `json:"code,omitempty"`
}

// MirrorOffsetChange is a change of a group's offset. To is -1 if the offset is deleted.
type MirrorOffsetChange struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

// MirrorOwner says which cluster owns something.
type MirrorOwner struct {
	// Kind is "topic", "offset", "acl", "setting" or "schema ids".
	Kind    string    `json:"kind"`
	Name    string    `json:"name"`
	Cluster string    `json:"cluster"`
	Here    bool      `json:"here"`
	Since   time.Time `json:"since,omitzero"`
}

// The states of a MirrorTopic.
const (
	// MirrorCopying topics have more than a few seconds to catch up.
	MirrorCopying    = "copying"
	MirrorMirroring  = "mirroring"
	MirrorPaused     = "paused"
	MirrorFailedOver = "failed over"
)
