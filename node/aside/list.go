package aside

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"millrace/node/host"
	"millrace/partition"
)

// Prefix begins the name of each copy's directory, below the directory of the partitions.
const Prefix = "set-aside-"

const (
	parentDir       = "partitions"
	pendingName     = "pending"
	descriptionName = "description"
	discardedName   = "discarded"
	temporaryName   = "description.new"

	maxDescriptionBytes = 256 << 20
)

// Dir returns the directory of the copy with an id.
func Dir(id string) string { return parentDir + "/" + Prefix + id }

// List returns the copies in a data directory, sorted by id. It writes nothing.
func List(d host.Disk) ([]*Copy, error) {
	copies, _, err := scan(d)
	return copies, err
}

// scan returns the copies, and the ids of the directories that an interrupted Prepare or Remove has left.
func scan(d host.Disk) (copies []*Copy, leftovers []string, err error) {
	entries, err := d.List(parentDir)
	if err != nil {
		return nil, nil, fmt.Errorf("list the copies that are set aside: %w", err)
	}
	for _, entry := range entries {
		name, isDir := strings.CutSuffix(entry, "/")
		id, isCopy := strings.CutPrefix(name, Prefix)
		if !isDir || !isCopy {
			continue
		}
		names, err := d.List(Dir(id))
		if err != nil {
			return nil, nil, fmt.Errorf("list %s: %w", Dir(id), err)
		}
		c := &Copy{ID: id, Pending: slices.Contains(names, pendingName)}
		if len(names) == 0 || slices.Contains(names, discardedName) {
			leftovers = append(leftovers, id)
			continue
		}
		b, err := readFile(d, c.descriptionPath())
		if err != nil && c.Pending {
			// Without the description, a start would delete the files that are still in the partition's directory.
			return nil, nil, fmt.Errorf("read %s: %w", c.descriptionPath(), err)
		}
		if err == nil {
			err = c.decode(b)
		}
		switch {
		case err == nil:
			copies = append(copies, c)
		case c.Pending && len(names) == 1:
			leftovers = append(leftovers, id)
		default:
			copies = append(copies, &Copy{ID: id, Unreadable: fmt.Errorf("read %s: %w", c.descriptionPath(), err)})
		}
	}
	return copies, leftovers, nil
}

func (c *Copy) descriptionPath() string {
	if c.Pending {
		return Dir(c.ID) + "/" + pendingName
	}
	return Dir(c.ID) + "/" + descriptionName
}

func readFile(d host.Disk, name string) ([]byte, error) {
	f, err := d.Open(name, host.Mode{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, maxDescriptionBytes))
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return b, nil
}

// Open opens one of the copy's Files for reading. Only its first s.Bytes bytes are records.
func (c *Copy) Open(d host.Disk, s partition.SegmentInfo) (host.File, error) {
	if c.Pending {
		f, err := d.Open(s.Path(c.Origin.Directory), host.Mode{ReadOnly: true})
		if !errors.Is(err, host.ErrNotExist) {
			return f, err
		}
	}
	return d.Open(s.Path(Dir(c.ID)), host.Mode{ReadOnly: true})
}
