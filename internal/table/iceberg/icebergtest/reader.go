package icebergtest

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/avromanifest"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// Reader reads snapshots without any of the committer's code.
type Reader struct {
	// Bucket must neither fail nor block. URL is its root.
	Bucket host.Bucket
	URL    string
	// Files is needed only for tables with delete files.
	Files tabledata.Files
}

func (r Reader) name(url string) string {
	return strings.TrimPrefix(url, strings.TrimSuffix(r.URL, "/")+"/")
}

// Get returns an object by its URL.
func (r Reader) Get(url string) ([]byte, error) {
	for size := 4 << 10; ; size *= 4 {
		data := make([]byte, size)
		n, err := r.Bucket.Get(r.name(url), 0, data, host.Never)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", url, err)
		}
		if n < size {
			return data[:n], nil
		}
	}
}

// Scan returns the manifests and the live files of a snapshot.
func (r Reader) Scan(s iceberg.Snapshot) (manifests []iceberg.ManifestFile, files []iceberg.ManifestEntry, _ error) {
	data, err := r.Get(s.ManifestList)
	if err != nil {
		return nil, nil, err
	}
	if manifests, err = avromanifest.ReadManifestList(data); err != nil {
		return nil, nil, err
	}
	for _, m := range manifests {
		if data, err = r.Get(m.Path); err != nil {
			return nil, nil, err
		}
		entries, err := avromanifest.ReadManifest(data, m)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, slices.DeleteFunc(entries, func(e iceberg.ManifestEntry) bool { return e.Status == iceberg.Deleted })...)
	}
	return manifests, files, nil
}

// Reachable returns the sorted URLs of all that some snapshots refer to. It fails if one does not exist.
func (r Reader) Reachable(snapshots []iceberg.Snapshot) (urls []string, _ error) {
	for _, s := range snapshots {
		manifests, files, err := r.Scan(s)
		if err != nil {
			return nil, fmt.Errorf("snapshot with sequence number %d: %w", s.SequenceNumber, err)
		}
		urls = append(urls, s.ManifestList)
		for _, m := range manifests {
			urls = append(urls, m.Path)
		}
		for _, f := range files {
			urls = append(urls, f.File.Path)
		}
	}
	slices.Sort(urls)
	urls = slices.Compact(urls)
	for _, url := range urls {
		if _, err := r.Bucket.Get(r.name(url), 0, make([]byte, 1), host.Never); err != nil {
			return nil, fmt.Errorf("%s: %w", url, err)
		}
	}
	return urls, nil
}
