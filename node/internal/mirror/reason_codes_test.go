package mirror

import (
	"testing"

	"millrace/node/legacytext"
)

func TestOnlyUncodedReportsAreReadByText(t *testing.T) {
	failure := divergedError("m", 0, 5, 10)
	if got := codeOf(failure); got != codeTruncated {
		t.Errorf("got the code %q for %q, want %q", got, failure, codeTruncated)
	}
	for coded, want := range map[bool][3]string{false: {codeTruncated, codeRewritten, "why"}, true: {}} {
		r := brokerStatus{
			Coded:  coded,
			Topics: []ledTopic{{Partitions: []PartitionStatus{{Reason: failure.Error()}}}},
			Synced: &syncStatus{
				Topics: map[string]string{"t": legacytext.SourceRestored}, Notes: []string{legacytext.Unwatched + "why"},
			},
		}
		r.addLegacyCodes()
		got := [3]string{r.Topics[0].Partitions[0].ReasonCode, r.Synced.TopicCodes["t"], r.Synced.Unwatched}
		if got != want {
			t.Errorf("coded %t: got %q, want %q", coded, got, want)
		}
	}
}
