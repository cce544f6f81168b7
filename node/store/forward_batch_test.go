package store

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

func TestMalformedBatchesAreRejected(t *testing.T) {
	command := catalog.Encode(catalog.DeleteTopic{Name: "t"}, level.Newest)
	valid := encodeBatch([][]byte{command})
	h := handler{&Set{o: Options{Knows: level.Newest}}}
	for _, request := range [][]byte{
		nil, {9, 0}, valid[:len(valid)-1], append(valid, 0), encodeBatch([][]byte{command, {0xff, 0}}), encodeBatch(make([][]byte, maxBatchCommands+1)),
	} {
		if _, err := h.serveProposeBatch(request); err == nil {
			t.Errorf("request %x: got no error, want one", request)
		}
	}
}
