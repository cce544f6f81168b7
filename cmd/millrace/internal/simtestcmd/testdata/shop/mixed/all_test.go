package mixed

import "testing"

func TestEverywhere(t *testing.T) { t.Log("it has run") }
