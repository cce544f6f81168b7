package catalog

import (
	"encoding/binary"
	"fmt"
	"io"

	"millrace/internal/base/level"
)

// NewRaise builds the command that raises the feature level, with the random values that a catalog takes if it has
// none yet.
func NewRaise(random io.Reader, to level.Level) (Raise, error) {
	var first [8]byte
	if _, err := io.ReadFull(random, first[:]); err != nil {
		return Raise{}, fmt.Errorf("generate the first producer id: %w", err)
	}
	c := Raise{Level: to, FirstProducerID: DrawProducerIDs(binary.LittleEndian.Uint64(first[:]))}
	if _, err := io.ReadFull(random, c.LoginSecret[:]); err != nil {
		return c, fmt.Errorf("generate the authentication secret: %w", err)
	}
	return c, nil
}
