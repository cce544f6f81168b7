package adminapi

// ForwarderClientID is the client id of the writes that a rolling mirror forwards. No broker forwards them again.
const ForwarderClientID = "millrace-forwarder"

// MirrorRolling says what is left to move in a rolling migration.
type MirrorRolling struct {
	// Pattern selects the topics whose writes are forwarded.
	Pattern string `json:"pattern"`
	// CuttingOver means that a planned failover has paused the forwarding.
	CuttingOver bool            `json:"cuttingOver,omitempty"`
	Topics      []MirrorWriters `json:"topics"`
	// Groups wait here, or run at the source. Without GroupsKnown, the latter may be missing.
	Groups      []MirrorMovingGroup `json:"groups"`
	GroupsKnown bool                `json:"groupsKnown"`
	// RefusedTopics are the topics that clients have recently tried to create here, and that only the source may create.
	RefusedTopics []string `json:"refusedTopics,omitempty"`
}

// MirrorWriters says whether producers still write a topic at the source.
type MirrorWriters struct {
	Topic     string `json:"topic"`
	Forwarded bool   `json:"forwarded"`
	// Direct means that a recent write has not come through this cluster. Without Known, one may have been missed.
	Direct bool `json:"writtenDirectly"`
	Known  bool `json:"known"`
	// QuietSeconds is the time since the last direct write, or else for how long all partitions have been observed.
	QuietSeconds float64 `json:"quietSeconds"`
	// Problem is why forwarding fails.
	Problem string `json:"problem,omitempty"`
	// WaitSeconds is the longest recent wait of a forwarded write, if that was at least a second.
	WaitSeconds float64 `json:"waitSeconds,omitempty"`
}

// MirrorMovingGroup is a group that has not finished its move.
type MirrorMovingGroup struct {
	Group  string `json:"group"`
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Members are those at the source.
	Members []MirrorMember `json:"sourceMembers,omitempty"`
	// Warnings say what it could skip or repeat, each with its remedy.
	Warnings []string `json:"warnings,omitempty"`
	// StalledSeconds is for how long it has waited without being seen to run at the source.
	StalledSeconds float64 `json:"stalledSeconds,omitempty"`
}

// The states of a MirrorMovingGroup.
const (
	GroupAtSource = "at the source"
	GroupWaiting  = "waiting"
	GroupRefused  = "refused"
	GroupSplit    = "on both sides"
	// GroupIdle has offsets at the source, and has not run here. GroupUnsettled has only warnings.
	GroupIdle      = "idle at the source"
	GroupUnsettled = "unsettled"
)

// MirrorMember is a member of a group at the source.
type MirrorMember struct {
	MemberID   string `json:"memberId"`
	InstanceID string `json:"instanceId,omitempty"`
	ClientID   string `json:"clientId"`
	Host       string `json:"host"`
}

// MirrorRollingFinding is a result of `mirror check` that concerns a rolling migration.
type MirrorRollingFinding struct {
	Message  string   `json:"message"`
	Names    []string `json:"names,omitempty"`
	Blocking bool     `json:"blocking,omitempty"`
}

// The kinds of groups. Only consumers move by a rolling deploy: the others have state besides their offsets.
const (
	GroupConsumer = "consumer"
	GroupStreams  = "Streams"
	GroupConnect  = "Connect"
	GroupShare    = "share"
)

// GroupKind returns the kind of a group with a protocol type and an assignor.
func GroupKind(protocolType, assignor string) string {
	switch {
	case protocolType == "streams", assignor == "stream":
		return GroupStreams
	case protocolType == "connect":
		return GroupConnect
	case protocolType == "share":
		return GroupShare
	}
	return GroupConsumer
}

// StopAndMove is the advice for an application that cannot move by a rolling deploy.
func StopAndMove(mirror, flags string) string {
	return "stop the whole application, move it with `millrace mirror failover " + mirror + " --planned " + flags +
		"`, and start it here"
}

// CreateAtSource is the advice for a topic whose creation a rolling mirror has refused.
func CreateAtSource(mirror string) string {
	return "create it at the source, or, if only moved clients use it, add it to the pattern of " +
		"`millrace mirror alter " + mirror + " --exclude PATTERN`"
}
