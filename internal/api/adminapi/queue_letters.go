package adminapi

import "strings"

// ReplayProtocol is the protocol type with which a replay joins its ReplayGroup (decision 148).
const ReplayProtocol = "millrace-replay"

const replaySuffix = ".replay"

// ReplayGroup names the group whose offsets say which letters of a share group have been replayed, and whose only
// member is the running replay.
func ReplayGroup(group string) string { return group + replaySuffix }

// ReplayedGroup is the inverse of ReplayGroup. It returns false for a name of another form.
func ReplayedGroup(name string) (string, bool) { return strings.CutSuffix(name, replaySuffix) }

// LetterTarget describes the dead letter topic of a share group to a principal.
type LetterTarget struct {
	// LetterTopic is empty if the group has none, or the principal may not describe it.
	LetterTopic string `json:"deadLetterTopic,omitempty"`
	// LettersExclusive is set if no other group's config names the topic, so that its offsets count the letters.
	LettersExclusive bool `json:"lettersExclusive,omitempty"`
	// LettersHidden is set if the principal may not read the topic, and ReplayHidden if it may not describe the
	// ReplayGroup. A page that tried anyway would fill the audit log with denials.
	LettersHidden bool `json:"lettersHidden,omitempty"`
	ReplayHidden  bool `json:"replayHidden,omitempty"`
}
