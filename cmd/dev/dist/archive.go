package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"
)

// entry is a file of an archive: its name there, and what it holds.
type entry struct {
	name  string
	mode  fs.FileMode
	data  []byte
	owner int    // of user and group
	link  string // the target, if it is a symbolic link
}

// source is a file or directory to ship, and its path in the archive or package.
type source struct{ from, to string }

// licencesFile goes into everything that has the binary.
const licencesFile = "cmd/millrace/licences.txt"

// documents are the same in every archive and in /usr/share/doc/millrace. They keep the
// repository's layout, so that relative links between the pages work.
var documents = []source{
	{"README.md", "README.md"},
	{"CHANGELOG.md", "CHANGELOG.md"},
	{"CONTRIBUTING.md", "CONTRIBUTING.md"},
	{"SECURITY.md", "SECURITY.md"},
	{"docs", "docs"},
	{licencesFile, "licences.txt"},
}

// archiveEntries returns the contents of a platform's archive: one folder with the binary,
// the manual, man pages, completions, licences and example configuration.
func (d *dist) archiveEntries(p platform) ([]entry, error) {
	files := append([]source{
		{d.binary(p), filepath.Base(d.binary(p))},
		{"cmd/dev/dist/files/server.properties", "server.properties"},
		{filepath.Join(d.work, "completions"), "completions"},
	}, documents...)
	if p.system != "windows" {
		files = append(files, source{filepath.Join(d.work, "man"), "man/man1"})
	}
	if p.system == "linux" {
		files = append(files, source{"docs/deploy/millrace.service", "millrace.service"})
	}
	return d.readEntries(p, filepath.Base(d.result(p, "")), files)
}

// readEntries loads files into a folder of an archive. Only the platform's binary is executable.
func (d *dist) readEntries(p platform, folder string, files []source) ([]entry, error) {
	var entries []entry
	for _, f := range files {
		err := filepath.WalkDir(f.from, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			below, err := filepath.Rel(f.from, name)
			if err != nil {
				return err
			}
			data, err := os.ReadFile(name)
			mode := fs.FileMode(0o644)
			if f.from == d.binary(p) {
				mode = 0o755
			}
			entries = append(entries, entry{name: path.Join(folder, f.to, filepath.ToSlash(below)), mode: mode, data: data})
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// archive writes a platform's archive: zip for Windows, tar.gz for the others.
func (d *dist) archive(p platform) error {
	entries, err := d.archiveEntries(p)
	if err != nil {
		return err
	}
	write, ending := writeTarGzip, ".tar.gz"
	if p.system == "windows" {
		write, ending = writeZip, ".zip"
	}
	out, err := os.Create(d.result(p, ending))
	if err != nil {
		return err
	}
	return errors.Join(write(out, entries, d.date), out.Close())
}

func writeTarGzip(w io.Writer, entries []entry, date time.Time) error {
	z, err := gzip.NewWriterLevel(w, gzip.BestCompression)
	if err != nil {
		return err
	}
	return errors.Join(writeTar(z, entries, date), z.Close())
}

// writeTar writes files, and directories, whose names end in a slash.
func writeTar(w io.Writer, entries []entry, date time.Time) error {
	t := tar.NewWriter(w)
	for _, e := range entries {
		h := &tar.Header{Typeflag: tar.TypeReg, Name: e.name, Mode: int64(e.mode), Size: int64(len(e.data)), ModTime: date, Uid: e.owner, Gid: e.owner}
		if e.name[len(e.name)-1] == '/' {
			h.Typeflag = tar.TypeDir
		}
		if e.link != "" {
			h.Typeflag, h.Linkname = tar.TypeSymlink, e.link
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := t.Write(e.data); err != nil {
			return err
		}
	}
	return t.Close()
}

func writeZip(w io.Writer, entries []entry, date time.Time) error {
	z := zip.NewWriter(w)
	for _, e := range entries {
		h := &zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: date}
		h.SetMode(e.mode)
		f, err := z.CreateHeader(h)
		if err != nil {
			return err
		}
		if _, err := f.Write(e.data); err != nil {
			return err
		}
	}
	return z.Close()
}
