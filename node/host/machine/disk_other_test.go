//go:build !linux

package machine

import "testing"

// withoutSyncfs has nothing to do on a system that lacks the call.
func withoutSyncfs(*testing.T) {}
