package tables

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"millrace/internal/storage/retrying"
	"millrace/node/host"
)

const (
	ownerObjects = "owners/"
	// writesPerObject limits the versions of one object, since some stores refuse more than 10,000.
	writesPerObject = 1000
)

// ownerObject names one generation of an owner's heartbeats. The objects are never deleted, so an old copy of the
// cluster finds a later heartbeat where it looks for its own.
func ownerObject(owner string, generation int64) string {
	if generation == 0 {
		return ownerObjects + owner
	}
	return fmt.Sprintf("%s%s.%08d", ownerObjects, owner, generation)
}

// generations returns the first one, where a takeover retires the owner, and those of h and of its successor.
func (h heartbeat) generations() []int64 {
	return slices.Compact([]int64{0, h.Writes / writesPerObject, (h.Writes + 1) / writesPerObject})
}

// readAt returns the highest heartbeat in the generations of a recorded one. The error is host.ErrNotExist without any.
func (g *ownerGuard) readAt(recorded heartbeat) (highest heartbeat, missing error) {
	highest, missing = heartbeat{Owner: recorded.Owner}, host.ErrNotExist
	for _, generation := range recorded.generations() {
		switch h, err := g.readObject(recorded.Owner, generation); {
		case errors.Is(err, host.ErrNotExist):
		case err != nil:
			return h, err
		case h.Sequence >= highest.Sequence:
			highest, missing = h, nil
		}
	}
	return highest, missing
}

// read returns the last heartbeat of any owner. It also tries the object after the last listed one.
func (g *ownerGuard) read(owner string) (heartbeat, error) {
	prefix, last := ownerObjects+owner+".", int64(0)
	if err := g.bucket.Walk(prefix, func(page []host.Object) error {
		for _, o := range page {
			if generation, err := strconv.ParseInt(o.Name[len(prefix):], 10, 32); err == nil {
				last = max(last, generation)
			}
		}
		return nil
	}); err != nil {
		return heartbeat{}, fmt.Errorf("read from %s: %w", g.backend.URL, err)
	}
	return g.readAt(heartbeat{Owner: owner, Writes: (last+1)*writesPerObject - 1})
}

func (g *ownerGuard) readObject(owner string, generation int64) (heartbeat, error) {
	h := heartbeat{Owner: owner}
	name := ownerObject(owner, generation)
	_, err := g.bucket.GetChecked(name, 0, make([]byte, 64), func(text []byte) bool {
		_, err := fmt.Sscan(string(text), &h.Sequence, &h.Nonce)
		return err == nil && bytes.Equal(text, h.encode())
	})
	switch {
	case errors.Is(err, retrying.ErrCorrupt):
		return heartbeat{}, fmt.Errorf("%s/%s is corrupt: delete it if no copy of this cluster exists", g.backend.URL, name)
	case err != nil:
		return heartbeat{Owner: owner}, fmt.Errorf("read from %s: %w", g.backend.URL, err)
	}
	return h, nil
}

func (g *ownerGuard) write(h heartbeat) error {
	if err := g.bucket.Put(ownerObject(h.Owner, h.Writes/writesPerObject), h.encode(), false); err != nil {
		return fmt.Errorf("write to %s: %w", g.backend.URL, err)
	}
	return nil
}
