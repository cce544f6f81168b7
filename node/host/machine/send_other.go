//go:build !linux

package machine

import (
	"fmt"
	"sync"

	"millrace/node/host"
)

// sendBuffers limit the memory of a send, and let small parts share a system call.
var sendBuffers = sync.Pool{New: func() any { return new([256 << 10]byte) }}

// Send copies file ranges through memory: sendfile with an explicit offset is used on Linux only.
func (c *conn) Send(parts ...host.Part) (int64, error) {
	if len(parts) == 1 && parts[0].File == nil {
		n, err := c.c.Write(parts[0].Bytes)
		return int64(n), translateNet(err)
	}
	buffer := sendBuffers.Get().(*[256 << 10]byte)
	defer sendBuffers.Put(buffer)
	var sent int64
	used := 0
	flush := func() error {
		n, err := c.c.Write(buffer[:used])
		sent += int64(n)
		used = 0
		return translateNet(err)
	}
	for i := range parts {
		for at := int64(0); at < parts[i].Size(); {
			if used == len(buffer) {
				if err := flush(); err != nil {
					return sent, err
				}
			}
			n, err := readPart(&parts[i], at, buffer[used:])
			if err != nil {
				return sent, err
			}
			used += n
			at += int64(n)
		}
	}
	err := flush()
	return sent, err
}

// readPart copies as much of a part, from a position in it, as fits.
func readPart(p *host.Part, at int64, into []byte) (int, error) {
	if p.File == nil {
		return copy(into, p.Bytes[at:]), nil
	}
	into = into[:min(int64(len(into)), p.Len-at)]
	if n, err := p.File.ReadAt(into, p.Off+at); n < len(into) {
		return 0, fmt.Errorf("read a file range to send: %w", err)
	}
	return len(into), nil
}

// paced is false: reads are paced on Linux only.
func (*file) paced(_, _ int64) bool { return false }
