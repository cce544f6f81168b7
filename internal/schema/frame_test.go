package schema

import "testing"

func TestFrameAndSplit(t *testing.T) {
	data := Frame(258, []byte("x"))
	if want := "\x00\x00\x00\x01\x02x"; string(data) != want {
		t.Errorf("Frame: got %q, want %q", data, want)
	}
	if id, payload, ok := Split(data); id != 258 || string(payload) != "x" || !ok {
		t.Errorf("Split: got %d, %q, %t; want 258, x, true", id, payload, ok)
	}
	for data, want := range map[string]bool{"": false, "\x00\x00\x00\x01": false, "\x01\x00\x00\x00\x01": false, "\x00\x00\x00\x00\x01": true} {
		if _, _, ok := Split([]byte(data)); ok != want {
			t.Errorf("Split(%q): got ok = %t, want %t", data, ok, want)
		}
	}
}
