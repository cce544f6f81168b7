package dirorigin

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"millrace/internal/system/osfile"
)

// Copied reports whether the marker at path is a copy of one that was written for the same resource.
func Copied(path, resource string) (bool, error) {
	recorded, copied, err := read(path)
	return copied && recorded == resource, err
}

// Mark records that the directory of path is the original user of a resource. It never replaces a copied marker.
func Mark(path, resource string) error {
	recorded, copied, err := read(path)
	if err != nil || copied || recorded == resource {
		return err
	}
	f, err := os.Create(path + ".new")
	if err != nil {
		return err
	}
	_, err = f.WriteString(creationTime(f.Name()) + " " + resource)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return osfile.Rename(f.Name(), path) // if a power failure undoes this, the next start repeats it
}

func read(path string) (resource string, copied bool, _ error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	created, resource, _ := strings.Cut(string(text), " ")
	return resource, created != "" && created != creationTime(path), err
}
