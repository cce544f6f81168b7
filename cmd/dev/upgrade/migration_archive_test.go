package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"millrace/internal/base/level"
	"millrace/node/host"
)

// archive is the test data of one cluster, in the form in which the simulator loads it.
type archive struct {
	name string
	// disks has the files of each broker, by their path in its data directory.
	disks []map[string][]byte
	// walApart is set if the brokers had their WALs in wal.dir.
	walApart bool
	want     *contents
}

// archiveNames lists the test data that needs a migration.
func archiveNames() (names []string) {
	for _, r := range releases {
		for _, kind := range []string{"one", "three", "bucket", "tables", "features", "outage", "unfinished"} {
			_, err := os.Stat(filepath.Join("testdata", r.dataOf(kind)+".tar.gz"))
			if err == nil && r.level < level.Oldest {
				names = append(names, r.dataOf(kind))
			}
		}
	}
	return names
}

// readArchive reads the brokers' files, and what clients must see without a bucket.
func readArchive(name string) (*archive, error) {
	a := &archive{name: name}
	if err := a.readContents(); err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join("testdata", name+".tar.gz"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return a, nil
		}
		if err != nil {
			return nil, err
		}
		b := make([]byte, h.Size)
		if _, err := io.ReadFull(r, b); err != nil {
			return nil, fmt.Errorf("read %s: %w", h.Name, err)
		}
		a.add(h.Name, b)
	}
}

func (a *archive) readContents() error {
	text, err := os.ReadFile(filepath.Join("testdata", a.name+".json"))
	if err != nil {
		return err
	}
	var all struct {
		contents
		bucketContents
		featureContents
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return err
	}
	switch {
	case all.AtEnd != nil:
		a.want = all.AtEnd
		delete(a.want.Topics, tieredTopic) // its records are only in the bucket
	case all.Contents != nil:
		a.want = all.Contents
	default: // the archives of tables describe no topics
		a.want = &all.contents
	}
	if a.want.count() == 0 && !strings.HasPrefix(a.name, "tables") {
		return fmt.Errorf("%s.json has no records to compare", a.name)
	}
	withoutProducers(a.want)
	return nil
}

// add files N/PATH, data/N/PATH and wal/N/PATH under broker N. It ignores buckets, tables and the source of a mirror.
func (a *archive) add(name string, content []byte) {
	name, inWAL := strings.CutPrefix(strings.TrimPrefix(name, "data/"), "wal/")
	broker, name, _ := strings.Cut(name, "/")
	i := strings.Index("123", broker)
	if i < 0 {
		return
	}
	if inWAL {
		a.walApart, name = true, path.Join(host.WALName, name)
	}
	for len(a.disks) <= i {
		a.disks = append(a.disks, map[string][]byte{})
	}
	a.disks[i][name] = content
}

// install writes a file durably to a simulated disk.
func install(disk host.Disk, name string, content []byte) error {
	var dirs []string
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		dirs = append([]string{dir}, dirs...)
	}
	for _, dir := range dirs {
		if err := disk.Mkdir(dir); err != nil {
			return err
		}
	}
	f, err := disk.Create(name, int64(len(content)), host.Mode{})
	if err != nil {
		return err
	}
	if len(content) > 0 {
		err = f.WriteAt(0, content)
	}
	return errors.Join(err, f.Close(), disk.SyncAll())
}
