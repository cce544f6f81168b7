package recordcmd

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"slices"
)

// readBytes is the size of a lineReader's buffers, unless a line needs more.
const readBytes = 256 << 10

var errLongLine = fmt.Errorf("the line is longer than %d MiB", lineBytesMax>>20)

// lineReader splits an input into lines. Unlike a bufio.Scanner it never overwrites a buffer, so records can point into
// it.
type lineReader struct {
	in    io.Reader
	split bufio.SplitFunc
	// data has been read and not returned. Its first searched bytes have no line feed.
	data     []byte
	searched int
	// err has ended the reading.
	err error
}

// ready reports whether next returns without a read.
func (l *lineReader) ready() bool { return l.err != nil || bytes.IndexByte(l.data, '\n') >= 0 }

// next returns a line, or io.EOF.
func (l *lineReader) next() ([]byte, error) {
	for {
		if l.searched == 0 || l.err != nil || bytes.IndexByte(l.data[l.searched:], '\n') >= 0 {
			advance, line, err := l.split(l.data, l.err == io.EOF)
			if advance > 0 || err != nil {
				l.data, l.searched = l.data[advance:], 0
				return slices.Clip(line), err
			}
		}
		if l.err != nil {
			return nil, l.err
		}
		l.read()
	}
}

func (l *lineReader) read() {
	if len(l.data) >= lineBytesMax {
		l.err = errLongLine
		return
	}
	if len(l.data) == cap(l.data) {
		l.data = append(make([]byte, 0, min(max(readBytes, 2*len(l.data)), lineBytesMax)), l.data...)
	}
	// The split function may wait for more although it has a line feed, so that one is searched again.
	l.searched = max(len(l.data)-1, 0)
	var n int
	n, l.err = l.in.Read(l.data[len(l.data):cap(l.data)])
	l.data = l.data[:len(l.data)+n]
}
