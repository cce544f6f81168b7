package recordapi

import (
	"bytes"
	"compress/flate"
	"io"
)

// packedBytesMax limits a packedLines. That is enough for the outcomes of about five million records.
const packedBytesMax = 16 << 20

// packedLines holds a long response to HTTP/1.0, compressed. Such a response cannot start before its status is known,
// because the client takes an abort for its end.
type packedLines struct {
	packed bytes.Buffer
	writer *flate.Writer
}

func (p *packedLines) add(lines []byte) {
	if p.writer == nil {
		p.writer, _ = flate.NewWriter(&p.packed, flate.BestSpeed) // it fails only for an invalid level
	}
	_, _ = p.writer.Write(lines) // a bytes.Buffer does not fail
}

// size estimates the memory.
func (p *packedLines) size() int {
	const writerBytes = 1 << 20
	if p.writer == nil {
		return 0
	}
	return writerBytes + p.packed.Cap()
}

func (p *packedLines) isFull() bool { return p.packed.Len() >= packedBytesMax }

// writeTo writes the lines, and ends the use of p.
func (p *packedLines) writeTo(w io.Writer) error {
	if p.writer == nil {
		return nil
	}
	_ = p.writer.Close() // a bytes.Buffer does not fail
	_, err := io.Copy(w, flate.NewReader(&p.packed))
	return err
}
