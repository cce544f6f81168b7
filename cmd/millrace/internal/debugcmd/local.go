package debugcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// pages are the files that come from an HTTP endpoint, with their paths there. The command line and heap profiles are left out,
// because they can hold secrets.
var pages = [][2]string{{"metrics.txt", "/metrics"}, {"readyz.json", "/readyz?json"}, {"goroutines.txt", "/debug/pprof/goroutine?debug=1"}}

// maxPageBytes limits one HTTP response.
const maxPageBytes = 64 << 20

// errNotServed is the error for profiles, which most brokers do not serve.
var errNotServed = errors.New("not served")

// localParts returns the parts that do not use the Kafka protocol.
func localParts(endpoints []string, data string) (parts []admin.BundlePart, err error) {
	seen := map[string]bool{}
	for i, endpoint := range endpoints {
		if !strings.Contains(endpoint, "://") {
			endpoint = "http://" + endpoint
		}
		u, err := url.Parse(endpoint)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
			return nil, fmt.Errorf("--http: value %d is not HOST:PORT or http[s]://[NAME:PASSWORD@]HOST:PORT", i+1) // it may hold a password
		}
		if seen[u.Host] {
			continue
		}
		seen[u.Host] = true
		for _, page := range pages {
			name := path.Join("http", strings.ReplaceAll(u.Host, ":", "_"), page[0])
			parts = append(parts, admin.BundlePart{Name: name, Collect: func(ctx context.Context) (any, error) { return get(ctx, u, page[1]) }})
		}
	}
	if data == "" {
		return parts, nil
	}
	if !cli.Exists(filepath.Join(data, "meta")) {
		return nil, fmt.Errorf("--data %s: not a readable data directory of one broker: it has no file named meta", data)
	}
	return append(parts,
		admin.BundlePart{Name: "data/meta.json", Collect: func(context.Context) (any, error) { return os.ReadFile(filepath.Join(data, "meta")) }},
		admin.BundlePart{Name: "data/files.json", Collect: func(context.Context) (any, error) { return listFiles(data) }},
	), nil
}

func get(ctx context.Context, endpoint *url.URL, page string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.Scheme+"://"+endpoint.Host+page, nil)
	if err != nil {
		return nil, err
	}
	if password, ok := endpoint.User.Password(); ok {
		q.SetBasicAuth(endpoint.User.Username(), password)
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	switch {
	case a.StatusCode == http.StatusNotFound && strings.HasPrefix(page, "/debug/"):
		return nil, errNotServed
	case a.StatusCode != http.StatusOK && a.StatusCode != http.StatusServiceUnavailable: // a broker that is not ready says why
		return nil, fmt.Errorf("GET %s: %s", page, a.Status)
	}
	return io.ReadAll(io.LimitReader(a.Body, maxPageBytes))
}

type dataFile struct {
	Path     string    `json:"path"`
	Bytes    int64     `json:"bytes"`
	Mode     string    `json:"mode"`
	Modified time.Time `json:"modified"`
}

// listFiles lists a data directory without opening its files, which hold records and credentials.
func listFiles(dir string) (all []dataFile, failed error) {
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				all = append(all, dataFile{name, info.Size(), info.Mode().String(), info.ModTime().UTC()})
			}
		}
		if failed == nil && !errors.Is(err, fs.ErrNotExist) { // a running broker deletes files
			failed = err
		}
		return nil
	})
	return all, errors.Join(err, failed)
}
