package machine

import (
	"fmt"
	"io"
	"runtime"

	"golang.org/x/sys/unix"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
)

// sendfileFrom is the least length of a file range that goes out by sendfile; shorter ones are read into memory and
// leave with the bytes around them in one call. docs/decisions/0016 has the measurement.
const sendfileFrom = 16 << 10

// sendfileMost bounds one call, so that a deadline is looked at now and then.
const sendfileMost = 1 << 20

// Send puts the parts on the wire. Runs of bytes leave by one sendmsg. It is marked MSG_MORE when a file range
// follows, so that a header and the start of its records share a segment. File ranges leave by sendfile with an
// explicit offset: the file's own position, which Go's ReadFrom would move, is shared by all readers of the file.
func (c *conn) Send(parts ...host.Part) (int64, error) {
	if len(parts) == 1 && parts[0].File == nil { // most responses; this allocates nothing
		n, err := c.c.Write(parts[0].Bytes)
		return int64(n), translateNet(err)
	}
	var sent int64
	var run [8][]byte
	bytes := run[:0]
	for i := range parts {
		p := &parts[i]
		switch {
		case p.Size() == 0:
		case p.File == nil:
			bytes = append(bytes, p.Bytes)
		case p.Len < sendfileFrom:
			b := make([]byte, p.Len)
			if n, err := p.File.ReadAt(b, p.Off); n < len(b) {
				return sent, fmt.Errorf("read %d bytes to send: %w", p.Len, err)
			}
			bytes = append(bytes, b)
		default:
			n, err := c.sendBytes(bytes, unix.MSG_MORE)
			sent += n
			if err != nil {
				return sent, err
			}
			bytes = bytes[:0]
			n, err = c.sendFile(p)
			sent += n
			if err != nil {
				return sent, err
			}
		}
	}
	n, err := c.sendBytes(bytes, 0)
	return sent + n, err
}

func (c *conn) sendBytes(slices [][]byte, flags int) (int64, error) {
	var sent int64
	var failed error
	for len(slices) > 0 && failed == nil {
		err := c.raw.Write(func(fd uintptr) bool {
			for len(slices) > 0 {
				batch := slices[:min(len(slices), 1024)]
				n, err := unix.SendmsgBuffers(int(fd), batch, nil, nil, flags|unix.MSG_NOSIGNAL)
				switch err {
				case nil:
					sent += int64(n)
					slices = skip(slices, n)
				case unix.EAGAIN:
					return false
				case unix.EINTR:
				default:
					failed = fmt.Errorf("send: %w", translateNet(err))
					return true
				}
			}
			return true
		})
		if err != nil {
			return sent, translateNet(err)
		}
	}
	return sent, failed
}

func (c *conn) sendFile(p *host.Part) (int64, error) {
	f, ok := diskwatch.Unwrap(p.File).(*file)
	if !ok {
		return 0, fmt.Errorf("send a file range: file type %T does not belong to package machine", p.File)
	}
	defer runtime.KeepAlive(f)
	if !f.paced(p.Off, p.Len) {
		f.readAhead(p.Off, p.Len)
	}
	if p.Copy {
		return c.copyFile(p.File, p.Off, p.Len)
	}
	var sent int64
	var failed error
	off := p.Off
	refused := false
	for sent < p.Len && failed == nil && !refused {
		err := c.raw.Write(func(fd uintptr) bool {
			for sent < p.Len {
				read := diskwatch.BeginRead(p.File) // the socket does not block, so only the disk can
				c.inSendfile.Store(true)
				n, err := system.sendfile(int(fd), f.fd, &off, int(min(p.Len-sent, sendfileMost)))
				c.inSendfile.Store(false)
				read.End()
				switch {
				case err == unix.EAGAIN:
					return false
				case err == unix.EINTR:
				case err == unix.EINVAL, err == unix.ENOSYS, err == unix.EOPNOTSUPP:
					refused = true
					return true
				case err != nil:
					failed = fmt.Errorf("send a file range: %w", translateNet(err))
					return true
				case n == 0:
					failed = fmt.Errorf("send a file range: %w", io.ErrUnexpectedEOF)
					return true
				default:
					sent += int64(n)
				}
			}
			return true
		})
		if err != nil {
			return sent, translateNet(err)
		}
	}
	if refused {
		n, err := c.copyFile(p.File, p.Off+sent, p.Len-sent)
		return sent + n, err
	}
	return sent, failed
}

// copyBytes is how much of a file goes through memory at once.
const copyBytes = 256 << 10

// copyFile sends a range by value, through a buffer of bounded size.
func (c *conn) copyFile(f host.File, off, length int64) (int64, error) {
	b := make([]byte, min(length, copyBytes))
	var sent int64
	for sent < length {
		b = b[:min(length-sent, copyBytes)]
		if n, err := f.ReadAt(b, off+sent); n < len(b) {
			return sent, fmt.Errorf("read a file range to send: %w", err)
		}
		n, err := c.sendBytes([][]byte{b}, 0)
		sent += n
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}
