package store

import (
	"fmt"
	"testing"

	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/internal/recovery"
)

func TestRemovalAfterRestart(t *testing.T) {
	if err := checkRemovalAfterRestart(); err != nil {
		t.Error(err)
	}
}

// checkRemovalAfterRestart starts a node whose stored catalog lists a shard that it has no replica of.
func checkRemovalAfterRestart() error {
	for _, c := range []struct {
		name               string
		catalog, directory uint64 // generations
		registered, want   bool
	}{
		{name: "never recovered", catalog: 1, directory: 1},
		{name: "recovered here", catalog: 2, directory: 2},
		{name: "recovered elsewhere", catalog: 2, directory: 1, want: true},
		{name: "registered since", catalog: 2, directory: 1, registered: true},
	} {
		own := &catalog.Broker{Node: 1, Epoch: recovery.EpochBeforeRecovery}
		if c.registered {
			own.Epoch = 100
		}
		image := *catalog.Empty()
		image.Generation = c.catalog
		image.Brokers = image.Brokers.Set(1, own)
		r := reconciler{started: catalog.Empty(), set: &Set{o: Options{Node: 1}, identity: datadir.Identity{Generation: c.directory}}}
		if got := r.mayHaveRemoved(&image, 1); got != c.want {
			return fmt.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
	return nil
}
