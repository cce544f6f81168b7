package console

import (
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"path"
	"sync"
)

//go:embed templates assets
var files embed.FS

type asset struct {
	// served is the file's name with a hash of its content, so that browsers can cache it forever.
	served  string
	content []byte
}

// assets returns the files of assets/ by name.
var assets = sync.OnceValues(func() (map[string]asset, error) {
	entries, err := fs.ReadDir(files, "assets")
	if err != nil {
		return nil, err
	}
	all := map[string]asset{}
	for _, e := range entries {
		content, err := files.ReadFile("assets/" + e.Name())
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(content)
		all[e.Name()] = asset{fmt.Sprintf("%x-%s", sum[:6], e.Name()), content}
	}
	return all, nil
})

func assetURL(name string) (string, error) {
	all, err := assets()
	if err != nil {
		return "", err
	}
	a, ok := all[name]
	if !ok {
		return "", fmt.Errorf("there is no asset %s", name)
	}
	return link("assets", a.served), nil
}

func serveAsset(q *request) (*page, error) {
	all, err := assets()
	if err != nil {
		return nil, err
	}
	// Package mime would take the types from the operating system, where they may be wrong.
	types := map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
	for _, a := range all {
		if a.served == q.name("file") {
			q.w.Header().Set("Content-Type", types[path.Ext(a.served)])
			q.w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
			q.w.Write(a.content)
			return nil, nil
		}
	}
	return nil, errNoPage
}
