package osfile

import (
	"net/url"
	"path/filepath"
	"strings"
)

// URL returns the file URL of an absolute path: file:///srv/data, or file:///C:/data on Windows.
func URL(path string) string {
	return (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).String()
}

// ParseURL is url.Parse. On Windows it also accepts a path after file:// or file:///, such as file://C:\data.
func ParseURL(text string) (*url.URL, error) {
	if rest, isFile := strings.CutPrefix(text, "file://"); isFile {
		if rest = strings.TrimPrefix(rest, "/"); hasDriveLetter(rest) {
			text = "file:///" + filepath.ToSlash(rest)
		}
	}
	return url.Parse(text)
}

// hasDriveLetter is always false on other systems than Windows.
func hasDriveLetter(path string) bool { return len(filepath.VolumeName(path)) == len("C:") }

// PathOf returns the path that a file URL names. On Windows the slash before a drive letter is not part of it.
func PathOf(u *url.URL) string {
	path := u.Path
	if rest := strings.TrimPrefix(path, "/"); hasDriveLetter(rest) {
		path = rest
	}
	return filepath.FromSlash(path)
}
