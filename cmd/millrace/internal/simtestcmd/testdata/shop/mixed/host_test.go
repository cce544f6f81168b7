//go:build !wasip1

package mixed

import "testing"

func TestOnTheHost(t *testing.T) { t.Error("it has run") }
