package recordcmd

import (
	"fmt"
	"sync"
)

// keptPlaces limits the values whose lines are remembered. It is more than can be unacknowledged.
const keptPlaces = 2 * maxWindow

// places knows the line on which each value of a valueReader begins. Values are numbered from 1, and have the numbers
// of their lines for as long as each line has one. Only the reader adds to it. A nil places has one value a line.
type places struct {
	// count is the number of the last value, and blanks that of the blank lines among them that are no records.
	count, blanks int

	mu sync.Mutex
	// first is the number of the first value that is no whole line, or 0. lines is a ring with the lines from there on.
	first int
	lines []int
	// added counts what was put into the ring.
	added int
}

// leaveLines notes that the next value is no whole line.
func (p *places) leaveLines() {
	if p.first == 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.first = p.count + 1
	}
}

// add notes a value that begins after so many line feeds.
func (p *places) add(lineFeeds int, wholeLine bool) {
	if !wholeLine {
		p.leaveLines()
	}
	p.count++
	if p.first == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lines) < keptPlaces {
		p.lines = append(p.lines, 0)
	}
	p.lines[p.added%keptPlaces] = lineFeeds + 1
	p.added++
}

// addBlank notes a blank line, and reports whether it gets a number.
func (p *places) addBlank(lineFeeds int, isRecord bool) bool {
	if !isRecord && p.first != 0 {
		return false
	}
	if !isRecord {
		p.blanks++
	}
	p.add(lineFeeds, true)
	return true
}

// record returns how many records there are up to a value, and its line if that is known. ok is false if the number is
// that of a line.
func (p *places) record(number int) (record, line int, ok bool) {
	if p == nil {
		return 0, 0, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.first == 0 || number < p.first {
		return 0, 0, false
	}
	if i := number - p.first; i < p.added && i >= p.added-keptPlaces {
		line = p.lines[i%keptPlaces]
	}
	return number - p.blanks, line, true
}

// position names a record for the user. They are counted from 1.
func (input *recordInput) position(number int) string {
	switch record, line, ok := input.places.record(number); {
	case line > 0:
		return fmt.Sprintf("record %d (line %d)", record, line)
	case ok:
		return fmt.Sprintf("record %d", record)
	case input.lines:
		return fmt.Sprintf("line %d", number)
	}
	return fmt.Sprintf("record %d", number)
}
