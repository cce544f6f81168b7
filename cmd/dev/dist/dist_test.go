package main

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"
)

// TestLicencesAreCurrent fails when the binary has modules whose terms it does not tell: `go generate ./cmd/dev/dist` mends it.
func TestLicencesAreCurrent(t *testing.T) {
	want, err := collectLicences()
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile("../../millrace/licences.txt")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Error("cmd/millrace/licences.txt is not that of the modules in the binary: run `go generate ./cmd/dev/dist`")
	}
}

// TestImageIsWhole follows an image from its index to its files, and makes it twice.
func TestImageIsWhole(t *testing.T) {
	date := time.Unix(1_700_000_000, 0).UTC()
	files := []entry{{name: "data/", mode: 0o755, owner: imageUser}, {name: "millrace", mode: 0o755, data: []byte("binary")}}
	entries, err := imageEntries(platform{"linux", "arm64"}, "1.2.3", date, files)
	if err != nil {
		t.Fatal(err)
	}
	read := func(name string, to any) {
		t.Helper()
		i := slices.IndexFunc(entries, func(e entry) bool { return e.name == name })
		if i < 0 {
			t.Fatalf("there is no %s", name)
		}
		if err := json.Unmarshal(entries[i].data, to); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	var index struct{ Manifests []descriptor }
	read("index.json", &index)
	var manifest struct {
		Config descriptor
		Layers []descriptor
	}
	read(blobPath(index.Manifests[0]), &manifest)
	var config struct {
		Architecture string
		Config       struct{ User string }
	}
	read(blobPath(manifest.Config), &config)
	if config.Architecture != "arm64" || config.Config.User != "65532:65532" || len(manifest.Layers) != 1 {
		t.Errorf("%+v, %d layers", config, len(manifest.Layers))
	}
	var one, two bytes.Buffer
	again, err := imageEntries(platform{"linux", "arm64"}, "1.2.3", date, files)
	if err != nil || writeTar(&one, entries, date) != nil || writeTar(&two, again, date) != nil || !bytes.Equal(one.Bytes(), two.Bytes()) {
		t.Errorf("the same image has other bytes: %v", err)
	}
}
