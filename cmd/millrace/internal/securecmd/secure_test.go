package securecmd

import (
	"strings"
	"testing"
)

func TestCorruptUsersFile(t *testing.T) {
	for _, text := range []string{`admin SCRAM-SHA-512$4096:AA==$AA==:AA==`, `"a" SCRAM-SHA-1$4096:AA==$AA==:AA==`, `"a" SCRAM-SHA-512$1:AA==$AA==:AA==`, `"a" SCRAM-SHA-512$4096:AA==$AA==`, `"a" SCRAM-SHA-512$4096:!$AA==:AA==`} {
		if all, err := ParseUsers([]byte("# one\n" + text)); err == nil || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("%s: %v, %v", text, all, err)
		}
	}
}
