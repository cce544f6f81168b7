package access

import "testing"

func TestHostOf(t *testing.T) {
	for remote, want := range map[string]string{
		"10.0.0.1:9092":          "10.0.0.1",
		"[::ffff:10.0.0.1]:9092": "10.0.0.1",
		"[2001:DB8::1]:1":        "2001:db8::1",
		"n1:9092":                "n1",
	} {
		if got := HostOf(remote); got != want {
			t.Errorf("HostOf(%q) = %q, want %q", remote, got, want)
		}
	}
}
