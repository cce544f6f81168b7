package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
)

// clusters are those whose data is kept, by the number of brokers.
var clusters = map[string]int{"one": 1, "three": 3}

// makeData writes into a directory what the old release leaves behind: NAME.tar.gz with the data of the brokers in
// directories 1, 2, ..., and NAME.json with what was in them.
func makeData(ctx context.Context, r release, binary, work, dir string) error {
	for name, nodes := range clusters {
		name = r.dataOf(name)
		at := filepath.Join(work, name)
		want, err := leaveBehind(ctx, r, binary, at, nodes)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := save(want, at, filepath.Join(dir, name), byBroker); err != nil {
			return fmt.Errorf("save %s: %w", name, err)
		}
	}
	if err := makeBucket(ctx, r, binary, work, dir); err != nil {
		return err
	}
	if err := makeTables(ctx, r, binary, work, dir); err != nil {
		return err
	}
	if err := makeFeatures(ctx, r, binary, work, dir, "features", (*featureCluster).fill); err != nil {
		return err
	}
	if err := makeFeatures(ctx, r, binary, work, dir, "outage", (*featureCluster).fillDuringOutage); err != nil {
		return err
	}
	return makeFeatures(ctx, r, binary, work, dir, "unfinished", (*featureCluster).fillUnfinished)
}

// workDir names a process's working directory on Linux. Pairing files and Iceberg's metadata record absolute paths; those
// below workDir are the same wherever the data is written or unpacked.
const workDir = "/proc/self/cwd/"

// save writes the expected contents to NAME.json, and the data below a directory to NAME.tar.gz.
func save(want any, dir, name string, nameInArchive layout) error {
	b, err := json.Marshal(want)
	if err != nil {
		return err
	}
	if err := os.WriteFile(name+".json", append(b, '\n'), 0o644); err != nil {
		return err
	}
	return pack(dir, name+".tar.gz", nameInArchive)
}

// leaveBehind fills brokers, stops them in order, writes once more, and kills them. Of three brokers, one has a damaged
// segment then.
func leaveBehind(ctx context.Context, r release, binary, dir string, nodes int) (*contents, error) {
	line := broker.MillraceClusterLine(binary)
	if nodes == 1 {
		line = broker.MillraceLine(binary)
	}
	line += " --override log.cleaner.backoff.ms=50" + r.flags()
	line = strings.Replace(line, "{data}", workDir+"millrace-data", 1)
	cluster, err := broker.ChooseCluster(ctx, line, dir, nodes, nil)
	if err != nil {
		return nil, err
	}
	for _, b := range cluster.Nodes {
		b.WorkDir = filepath.Dir(b.Data)
	}
	defer cluster.Kill()
	if err := cluster.Start(ctx); err != nil {
		return nil, err
	}
	if err := fillAll(ctx, cluster.Brokers(), int16(nodes)); err != nil {
		return nil, err
	}
	if err := compacted(ctx, cluster.Nodes); err != nil {
		return nil, err
	}
	for _, b := range cluster.Nodes {
		if err := b.Stop(); err != nil {
			return nil, err
		}
	}
	if err := cluster.Start(ctx); err != nil {
		return nil, err
	}
	if err := settled(ctx, cluster.Brokers()); err != nil {
		return nil, err
	}
	if err := write(ctx, cluster.Brokers(), len(codecs), codecs[0]); err != nil {
		return nil, err
	}
	if err := picture(ctx, cluster.Brokers(), 90<<10); err != nil {
		return nil, err
	}
	want, err := read(ctx, cluster.Brokers())
	if err != nil {
		return nil, err
	}
	cluster.Kill()
	if nodes > 1 {
		return want, damage(cluster.Nodes[1].Data)
	}
	return want, nil
}

// compacted waits until the cleaner has made new files: those have a generation in their names.
func compacted(ctx context.Context, nodes []*broker.Broker) error {
	for {
		all := true
		for _, b := range nodes {
			made, err := filepath.Glob(filepath.Join(b.Data, "partitions", "*", "*-*.log"))
			if err != nil {
				return err
			}
			all = all && len(made) > 0
		}
		if all {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.New("nothing is compacted")
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// damage changes a byte in the middle of the first segment of a topic.
func damage(data string) error {
	segments, err := filepath.Glob(filepath.Join(data, "partitions", "*-0", "00000000000000000000.log"))
	if err != nil {
		return err
	}
	for _, name := range segments {
		b, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if at := bytes.Index(b, []byte("order 1")); at > 0 {
			b[at]++
			return os.WriteFile(name, b, 0o644)
		}
	}
	return errors.New("no segment to corrupt")
}

// layout returns the name in an archive for a file's relative path, or "" to leave the file out.
type layout func(path string) string

// byBroker stores the files of PARENT/NAME-data in PARENT, and those of a single broker's NAME-data in 1.
func byBroker(path string) string {
	parts := strings.Split(path, "/")
	i := slices.IndexFunc(parts, func(p string) bool { return strings.HasSuffix(p, "-data") })
	if i < 0 {
		return ""
	}
	parent := "1"
	if i > 0 {
		parent = parts[i-1]
	}
	return parent + "/" + strings.Join(parts[i+1:], "/")
}

// pack writes the files below dir into an archive. Zeros take next to nothing there.
func pack(dir, archive string, nameInArchive layout) error {
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}
	w := tar.NewWriter(z)
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := nameInArchive(path)
		if name == "" || entry.Name() == "reserve" { // a reserve has no contents, and a start recreates it
			return nil
		}
		return packFile(w, filepath.Join(dir, path), name)
	})
	return errors.Join(err, w.Close(), z.Close())
}

func packFile(w *tar.Writer, path, name string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(b))}); err != nil {
		return err
	}
	_, err = w.Write(b)
	return err
}

// unpack is the inverse of pack. Blocks of zeros become holes in the files.
func unpack(archive, dir string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := unpackFile(r, filepath.Join(dir, filepath.FromSlash(h.Name)), h.Size); err != nil {
			return fmt.Errorf("unpack %s: %w", h.Name, err)
		}
	}
}

func unpackFile(r io.Reader, name string, size int64) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	block, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); at < size; {
		n, err := io.ReadFull(r, block[:min(int64(len(block)), size-at)])
		if err != nil {
			return err
		}
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := f.WriteAt(block[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
	}
	return f.Truncate(size)
}
