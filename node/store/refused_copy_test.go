package store

import (
	"testing"

	"millrace/net/peer"
	"millrace/node/catalog"
)

func TestOlderReleasesRecognizeTheRejectionOfAClone(t *testing.T) {
	err := checkBootCount(&catalog.Broker{Boots: 1, Incarnation: catalog.ID{1}}, peer.Hello{Boots: 1})
	if peer.CodeOf(err) != peer.RefusedCopy {
		t.Errorf("got %v with code %d, want the code and the phrase of a copy", err, peer.CodeOf(err))
	}
}
