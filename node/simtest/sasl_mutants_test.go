//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestLoginMutantsAreFound plants sessions and passwords that hold for longer than they should.
func TestLoginMutantsAreFound(t *testing.T) {
	for _, name := range []string{"session-end-by-wall-clock", "reauth-as-another", "password-remembered-for-ever"} {
		mutanttest.Search(t, name, 2, runLogins)
	}
}

func TestPasswordMutantsAreFound(t *testing.T) {
	for _, name := range []string{"unreadable-password-overwritten", "password-keeps-old-secret"} {
		mutanttest.Search(t, name, 4, runPasswords)
	}
}

func TestLogoutMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "logout-conflict-ignored", 4, runLogouts)
}
