package recovery

import (
	"testing"

	"millrace/node/catalog"
)

func TestMarkOldFences(t *testing.T) {
	for allows, want := range map[catalog.Loss]bool{catalog.LoseNothing: true, catalog.LoseAnywhere: false} {
		image := *catalog.Empty()
		image.Shards = image.Shards.Set(1, &catalog.Shard{ID: 1, Fence: &catalog.Fence{Allows: allows}})
		markOldFences(&image)
		listed, _ := image.Shard(1)
		if got := MayHaveLostEvacuation(&image, listed); got != want {
			t.Errorf("a fence that allows loss %v: got %t, want %t", allows, got, want)
		}
	}
}
