package machine

import (
	"errors"
	"io"
	"os"
	"sync/atomic"

	"millrace/internal/system/osfile"
)

// file implements host.File.
type file struct {
	f       *os.File
	fd      int
	changes fileChanges
	// bufferedDirect is set for a file that was to be written directly, and goes through the page cache instead.
	bufferedDirect bool
	overwrites     bool
	durable        bool
	// dsync is that of the volume's traits.
	dsync bool
	// aheadTo is the end of what was last read ahead.
	aheadTo atomic.Int64
	// loaded is set while Load has turned readAhead off, and random while it has turned off that of the kernel too.
	loaded, random atomic.Bool
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.f.ReadAt(p, off)
	if err == io.EOF {
		return n, io.EOF
	}
	return n, translate(err)
}

func (f *file) WriteAt(off int64, slices ...[]byte) error {
	err := f.write(off, slices)
	switch {
	case !f.durable:
		f.changes.mark()
	case !f.dsync && err == nil:
		err = syncData(f.f)
	}
	return translate(err)
}

func (f *file) Overwrites() bool          { return f.overwrites }
func (f *file) Sync() error               { return translate(f.sync()) }
func (f *file) Allocate(size int64) error { return translate(allocate(f.f, size)) }

func (f *file) Truncate(size int64) error {
	defer f.changes.mark()
	return translate(osfile.Retry(func() error { return f.f.Truncate(size) }))
}

func (f *file) Close() error {
	err := translate(f.closing())
	return errors.Join(err, translate(f.f.Close()))
}

func (f *file) writeEach(off int64, slices [][]byte) error {
	for _, s := range slices {
		n, err := f.f.WriteAt(s, off)
		if err != nil {
			return err
		}
		off += int64(n)
	}
	return nil
}

func (f *file) Size() (int64, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, translate(err)
	}
	return info.Size(), nil
}
