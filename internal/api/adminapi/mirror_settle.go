package adminapi

import "millrace/internal/base/human"

// CallMirrorSettle decides where a group of a rolling mirror continues.
const CallMirrorSettle Call[MirrorSettleRequest, MirrorReport] = "mirror.settle"

// MirrorSettleRequest is the request of CallMirrorSettle.
type MirrorSettleRequest struct {
	MirrorRequest
	Group  string `json:"group"`
	Use    string `json:"use"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// The values of MirrorSettleRequest.Use.
const (
	// UseEarliest and UseLatest are the group's auto.offset.reset, for its partitions without a committed offset.
	UseEarliest = "earliest"
	UseLatest   = "latest"
	// UseHere and UseSource choose between the offsets of a group that has committed on both sides.
	UseHere   = "here"
	UseSource = "source"
	// UseCopiedBack returns those offsets to the source that are equal on both sides.
	UseCopiedBack = "copied-back"
)

// CopyBackPrefix begins the groups and transactional ids that `mirror copy-back` uses at the source.
const CopyBackPrefix = "millrace-copy-back."

// SettleCommand returns the command line of a settlement, in backquotes.
func SettleCommand(mirror, use, group string) string {
	return "`millrace mirror settle " + mirror + " --use " + use + " " + human.ShellArgument(group, "GROUP") + "`"
}
