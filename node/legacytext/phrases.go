package legacytext

import "strings"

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
