package legacytext

import (
	"regexp"
	"strings"
)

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

// UnknownAdminCall begins the response to an admin call, or a field of its request, that a broker does not know.
// A mirror's source of release 0.4.0 or older sends no code for that.
const UnknownAdminCall = "the broker does not know "

// IsUnknownAdminCall reports whether a broker does not know an admin call or one of its fields.
func IsUnknownAdminCall(message string) bool { return strings.HasPrefix(message, UnknownAdminCall) }

// IncompleteRow begins the kafka_error of a table's row that lacks a value. A row has no column for a code, so current
// releases write and read this phrase too.
const IncompleteRow = "Debezium did not send the unchanged value of "

// IncompleteColumns returns the rest of the kafka_error of such a row, which begins with the names of the columns.
func IncompleteColumns(reason string) (rest string, ok bool) {
	return strings.CutPrefix(reason, IncompleteRow)
}
