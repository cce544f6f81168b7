package group

import (
	"strings"
	"testing"
)

func TestPatternThatIsSlowToParseIsRefused(t *testing.T) {
	for text, want := range map[string]bool{
		`(?i)orders-[a-z\p{N}]+`:                        false,
		"(?i)" + strings.Repeat(`[B-\x{10ffff}]`, 1000): true,
	} {
		if got := checkNewPattern(text) != nil; got != want {
			t.Errorf("%.40s: got a refusal: %t, want %t", text, got, want)
		}
	}
}
