//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"
)

func TestVolumesFlags(t *testing.T) {
	r, err := parseVolumesRun([]string{"--partitions", "200"})
	small := requestLoad{name: "4KiB:50:200", records: 4, producers: 50, partitions: 200}
	if err != nil || r.writeback || !slices.Equal(r.loads, []requestLoad{small}) {
		t.Errorf("got %+v and %v, want the load %+v without a limit on writeback", r, err, small)
	}
	r, err = parseVolumesRun(strings.Fields("--binary new --against ./old,kafka"))
	layouts := []volumeLayout{{"kafka", 1}, {"new", 1}, {"./old", 1}, {"new", 2}, {"./old", 2}}
	if err != nil || !r.writeback || !slices.Equal(r.layouts, layouts) {
		t.Errorf("got %+v and %v, want the layouts %v with a limit on writeback", r, err, layouts)
	}
	for _, args := range []string{
		"--loads java", "--loads java:0:12", "--loads java:3:12:1", "--loads sarama:3:12", "--loads 2000KiB:1:1",
		"--loads java:3:12 --partitions 12", "--against 0.6.0", "--nodes 2", "--rounds 0", "--volumes 3",
	} {
		if _, err := parseVolumesRun(strings.Fields(args)); err == nil {
			t.Errorf("%s: got no error, want a refusal", args)
		}
	}
}
