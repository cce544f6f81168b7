package groups

import (
	"testing"

	"millrace/net/wire"
)

// TestOffsetFetchIsAskedAgain: no error of OffsetFetch that passes by itself makes librdkafka stop asking.
func TestOffsetFetchIsAskedAgain(t *testing.T) {
	for code, want := range map[wire.ErrorCode]wire.ErrorCode{
		wire.ErrCoordinatorNotAvailable: wire.ErrCoordinatorLoadInProgress,
		wire.ErrNotCoordinator:          wire.ErrNotCoordinator,
		wire.ErrNone:                    wire.ErrNone,
	} {
		if got := offsetFetchError(code); got != want {
			t.Errorf("%v is told as %v, want %v", code, got, want)
		}
	}
}
