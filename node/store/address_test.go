package store

import (
	"testing"
)

func TestAddressMessageRoundTrip(t *testing.T) {
	want := addressMessage{node: 3, address: "[::1]:9192", previous: "old:1"}
	b := want.encode()
	if got, err := decodeAddressMessage(3, b); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for n := range len(b) {
		if got, err := decodeAddressMessage(3, b[:n]); err == nil {
			t.Errorf("%d of %d bytes: got %+v, want an error", n, len(b), got)
		}
	}
}
