package legacytext

import (
	"regexp"
	"strings"
)

// The phrases in the rejection of a peer's handshake.
const (
	// NotYet ends a temporary rejection.
	NotYet = "is not known here yet"
	// ClusterSecret is part of the rejection of a wrong secret.
	ClusterSecret = "cluster secret"
	// OldCopy, Copy and RunsTwice are parts of the rejections of a copied data directory.
	OldCopy   = "is an old copy"
	Copy      = "is a copy"
	RunsTwice = "runs twice on copies"
	// DeclaredLost ends the rejection of a data directory that was declared lost.
	DeclaredLost = " was given up and never belongs to the cluster again: start with an empty one"
)

// IsNotYet reports whether a rejection is temporary.
func IsNotYet(reason string) bool { return strings.HasSuffix(reason, NotYet) }

// IsWrongSecret reports whether a rejection is for the cluster secret.
func IsWrongSecret(reason string) bool { return strings.Contains(reason, ClusterSecret) }

// IsCopy reports whether a rejection is for a copy of a data directory.
func IsCopy(reason string) bool {
	return strings.Contains(reason, OldCopy) || strings.Contains(reason, Copy) || strings.Contains(reason, RunsTwice)
}

// IsDeclaredLost reports whether a rejection says that the data directory with the given id was declared lost.
func IsDeclaredLost(reason, directory string) bool {
	return strings.HasSuffix(reason, DeclaredLost) && strings.Contains(reason, directory)
}

// The reasons of reassignments and fences in the cluster metadata.
const (
	// ReclaimReason is that of a reassignment which repeats one that a recovery has lost.
	ReclaimReason = "it had moved there before the metadata was recovered without that move"
	// LostFenceReason is that of a fence from before a recovery.
	LostFenceReason = "they had stopped before the metadata was recovered"
	// MayBeLost precedes what a reassignment out of a fenced shard may lose.
	MayBeLost = "; lost may be "
)

// IsReclaim reports whether a reassignment repeats one that a recovery has lost.
func IsReclaim(reason string) bool { return reason == ReclaimReason }

// IsLostFence reports whether a fence is from before a recovery.
func IsLostFence(reason string) bool { return reason == LostFenceReason }

// MoveMayLoseRecords reports whether a reassignment continues a partition from a log that may lack records.
func MoveMayLoseRecords(reason string) bool { return strings.Contains(reason, MayBeLost) }

// The phrases in the errors of calls between brokers.
const (
	// UnknownCall is part of the response to a kind of call that a release does not support.
	UnknownCall = "this release does not know calls of"
	// GuestCall is the response to a call that only members of the cluster may make.
	GuestCall = "a node outside the cluster may send only join requests"
)

// IsUnknownCall reports whether a peer does not support a call.
func IsUnknownCall(response string) bool { return strings.Contains(response, UnknownCall) }

// IsGuestCall reports whether a peer accepts a call only from members.
func IsGuestCall(response string) bool { return strings.Contains(response, GuestCall) }

// The reasons of reassignments that change only the lane or the route.
const (
	SpreadReason  = "the leader's lanes were used unevenly"
	RouteReason   = "the topic's replication.route was changed"
	LimitedReason = "the bucket's latency limits the topic's producers"
)

// IsLaneChange reports whether a reassignment changes no replicas.
func IsLaneChange(reason string) bool {
	return reason == SpreadReason || reason == RouteReason || reason == LimitedReason
}

var automaticReasons = regexp.MustCompile(`^(` +
	`broker \d+ (drains$|(was silent for|led|held|served) \d|is no longer part of the cluster$)` +
	`|the (leaders|replicas) of topic \S+ were uneven: ` +
	`|the leader was not in a preferred rack$` +
	`|two replicas were (in one rack|on one machine)$` +
	`|nobody chose a replication factor, ` +
	`|it had \d+ replicas before ` +
	`|a broker has lost its disk, and ` +
	`|of brokers .* it has lost )`)

// IsAutomaticMove reports whether the cluster began a reassignment by itself.
func IsAutomaticMove(reason string) bool { return automaticReasons.MatchString(reason) }

// Diverged is the reason in the state record of a replica that has retired because it is from another history.
const Diverged = "the replica is from another history than the shard's leader"

// IsDiverged reports whether a replica has retired because it is from another history.
func IsDiverged(reason string) bool { return reason == Diverged }

// The beginnings of the reasons and notes in a mirror's status.
const (
	SourceTruncated  = "the source was truncated"
	SourceRestored   = "the source was restored, and may have other records"
	TombstonesMissed = "the source has removed tombstones or markers before they were copied"
	Comparing        = "the source has compacted records that were not copied yet, and is being compared"
	Uncompared       = "not compared with the source"
	Unwatched        = "the source cannot be watched for late writes: "
)

// IsSourceTruncated reports whether a mirrored partition has records that its source lacks.
func IsSourceTruncated(reason string) bool { return strings.HasPrefix(reason, SourceTruncated) }

// IsSourceRestored reports whether the source of a topic has gone back in time since the failover.
func IsSourceRestored(reason string) bool { return strings.HasPrefix(reason, SourceRestored) }

// IsTombstonesMissed reports whether a mirrored partition must be copied again.
func IsTombstonesMissed(reason string) bool { return strings.HasPrefix(reason, TombstonesMissed) }

// IsComparing reports whether a mirrored partition is being compared with its compacted source.
func IsComparing(reason string) bool { return reason == Comparing }

// IsUncompared reports whether a mirrored partition has continued without a comparison.
func IsUncompared(reason string) bool { return strings.HasPrefix(reason, Uncompared) }

// UnwatchedCause returns why a mirror could not look for late writes, if a note says so.
func UnwatchedCause(note string) (cause string, ok bool) { return strings.CutPrefix(note, Unwatched) }

// TopicProblem splits a problem that the check of a mirror has found in one topic.
func TopicProblem(problem string) (topic, reason string, ok bool) {
	rest, ok := strings.CutPrefix(problem, "topic ")
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, ": ")
}

// UnknownAdminCall begins the response to an admin call, or a field of its request, that a broker does not know.
const UnknownAdminCall = "the broker does not know "

// IsUnknownAdminCall reports whether a broker does not know an admin call or one of its fields.
func IsUnknownAdminCall(message string) bool { return strings.HasPrefix(message, UnknownAdminCall) }

// RejectsFollowRetention reports whether a broker has rejected that field of a mirror's definition.
func RejectsFollowRetention(message string) bool { return strings.Contains(message, "followRetention") }

// IncompleteRow begins the kafka_error of a table's row that lacks a value. A row has no column for a code, so current
// releases write and read this phrase too.
const IncompleteRow = "Debezium did not send the unchanged value of "

// IncompleteColumns returns the rest of the kafka_error of such a row, which begins with the names of the columns.
func IncompleteColumns(reason string) (rest string, ok bool) {
	return strings.CutPrefix(reason, IncompleteRow)
}
