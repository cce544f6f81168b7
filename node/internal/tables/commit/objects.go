package commit

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
)

const (
	// ownPrefix starts the base name of every object that this package may rewrite or delete.
	ownPrefix = "millrace-"
	// maxManifestBytes limits manifests and manifest lists. Other engines aim at 8 MiB.
	maxManifestBytes = 32 << 20
)

// canonicalURL removes the differences between engines in how they spell a location.
func canonicalURL(url string) string {
	scheme, rest, found := strings.Cut(url, ":")
	switch {
	case !found || strings.HasPrefix(url, "/"):
		scheme, rest = "file", url
	case scheme == "s3a" || scheme == "s3n":
		scheme = "s3"
	case scheme == "gcs":
		scheme = "gs"
	case slices.Contains([]string{"abfss", "abfs", "wasbs", "wasb"}, scheme):
		authority, name, _ := strings.Cut(strings.TrimLeft(rest, "/"), "/")
		scheme, rest = "abfss", strings.Replace(authority, ".blob.", ".dfs.", 1)+"/"+name
	}
	return scheme + ":" + path.Clean("/"+rest)
}

// objectName returns the name in the bucket of a URL.
func (t *Table) objectName(url string) (string, error) {
	name, inside := strings.CutPrefix(canonicalURL(url), strings.TrimSuffix(canonicalURL(t.env.URL), "/")+"/")
	if !inside {
		return "", paused(OutsideBucket, "the table uses %q, which is not below table.url (%s)", url, t.env.URL)
	}
	return name, nil
}

func (t *Table) url(name string) string { return strings.TrimSuffix(t.env.URL, "/") + "/" + name }

// OwnName reports whether this package has chosen the base name of an object.
func OwnName(base string) bool { return strings.HasPrefix(base, ownPrefix) }

// owns reports whether Millrace named an object for this table.
func (t *Table) owns(s *State, url string) bool {
	name, err := t.objectName(url)
	return err == nil && (strings.HasPrefix(name, s.dir+"/data/"+ownPrefix) || strings.HasPrefix(name, s.dir+"/metadata/"+ownPrefix))
}

// get downloads an object whose size is probably hint.
func (t *Table) get(url string, hint, limit int64) ([]byte, error) {
	name, err := t.objectName(url)
	if err != nil {
		return nil, err
	}
	data := make([]byte, 0, min(max(hint, 0), limit)+1)
	for {
		n, err := t.env.Bucket.Get(name, int64(len(data)), data[len(data):cap(data)])
		if err != nil {
			return nil, fmt.Errorf("read %q: %w", url, err)
		}
		data = data[:len(data)+n]
		if int64(len(data)) > limit {
			return nil, fmt.Errorf("%q is larger than %d bytes", url, limit)
		}
		if len(data) < cap(data) {
			return data, nil
		}
		data = slices.Grow(data, min(3*len(data), int(limit)+1-len(data)))
	}
}

// Read downloads a data file, unless it is larger than limit bytes.
func (t *Table) Read(file iceberg.DataFile, limit int64) ([]byte, error) {
	if file.Bytes < 0 || file.Bytes > limit {
		return nil, fmt.Errorf("%q has %d bytes, and the limit is %d", file.Path, file.Bytes, limit)
	}
	data, err := t.get(file.Path, file.Bytes, file.Bytes)
	if err == nil && int64(len(data)) != file.Bytes {
		return nil, fmt.Errorf("%q has %d bytes, but its manifest records %d", file.Path, len(data), file.Bytes)
	}
	return data, err
}

// remove is the only function that deletes. It skips objects that Millrace did not name.
func (t *Table) remove(s *State, urls []string, work *Work) error {
	for _, url := range urls {
		name, err := t.objectName(url)
		if err != nil || !t.owns(s, url) {
			continue
		}
		if err := t.env.Bucket.Delete(name); err != nil {
			return fmt.Errorf("delete %q: %w", url, err)
		}
		work.Deleted++
	}
	return nil
}
