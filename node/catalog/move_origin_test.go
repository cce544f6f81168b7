package catalog

import (
	"testing"

	"millrace/internal/base/level"
)

// TestMoveOriginFormats checks that the text decides below level 10, and only the code from then on.
func TestMoveOriginFormats(t *testing.T) {
	const text = "broker 2 drains"
	for at, want := range map[level.Level]MoveOrigin{level.Nine: OriginAutomatic, level.Ten: OriginLanes} {
		command, err := DecodeCommand(Encode(MovePartitions{Reason: text, Origin: OriginLanes}, at), at)
		if err != nil {
			t.Fatal(err)
		}
		image := *Empty()
		image.Features = image.Features.Set(level.Feature, int16(at))
		image.Reasons = image.Reasons.Set(1, &Reason{Number: 1, Text: text, Origin: OriginLanes})
		restored, err := Restore(Records(Empty(), &image), at)
		if err != nil {
			t.Fatal(err)
		}
		reason, _ := restored.Reasons.Get(1)
		if got := command.(MovePartitions).Origin; got != want || reason.Origin != want {
			t.Errorf("level %d: got origin %d in the command and %d in the record, want %d", at, got, reason.Origin, want)
		}
	}
}
