package wasmtest

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// cacheBytes limits the cache. Each edit of a test with brokers adds some hundred megabytes of machine code.
const cacheBytes = 2 << 30

// Cache is a directory with linked tests and their machine code. Several processes may share it.
type Cache string

// UserCache returns the cache in the user's directory for caches.
func UserCache() (Cache, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "millrace", "sim-test")
	return Cache(dir), os.MkdirAll(dir, 0o700)
}

// entry returns the directory for a key, and records its use.
func (c Cache) entry(kind string, key []byte) (string, error) {
	dir := filepath.Join(string(c), fmt.Sprintf("%s-%.16x", kind, sha256.Sum256(key)))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return dir, os.Chtimes(dir, time.Time{}, time.Now())
}

// Trim removes the entries that were used least recently, until the rest fits the limit. It keeps all that were used
// since a time. What it cannot remove is left to the next call.
func (c Cache) Trim(keepSince time.Time) { c.trim(cacheBytes, keepSince) }

func (c Cache) trim(limit int64, keepSince time.Time) {
	entries, _ := os.ReadDir(string(c))
	var infos []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			infos = append(infos, info)
		}
	}
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, info := range infos {
		dir := filepath.Join(string(c), info.Name())
		limit -= sizeOf(dir)
		if limit < 0 && info.ModTime().Before(keepSince) {
			_ = os.RemoveAll(dir)
		}
	}
}

func sizeOf(dir string) (size int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return nil
	})
	return size
}
