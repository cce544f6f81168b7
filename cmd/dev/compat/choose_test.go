//go:build linux

package main

import "testing"

func TestChoose(t *testing.T) {
	// A client of another kind would be in no section of `.ci/run release`.
	const kinds = "libraries,http,systems,scenarios"
	for names, want := range map[string]int{"": len(clients), kinds: len(clients), kinds + ",kcat": len(clients), "kcat,curl": 2} {
		if got, err := choose(names); err != nil || len(got) != want {
			t.Errorf("%q: got %d clients and error %v, want %d clients", names, len(got), err, want)
		}
	}
	if got, err := choose("kcat,library"); err == nil {
		t.Errorf("got %d clients for an unknown name, want an error", len(got))
	}
}
