package cli

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/base/human"
)

// Progress describes a long operation for ShowProgress.
type Progress struct {
	Noun string // in the singular
	Done *atomic.Int64
	// Fraction returns the completed part from 0 to 1, or 0 if unknown. Another goroutine calls it.
	Fraction func(passed time.Duration) float64
	// Found, if not nil, counts the results of a search.
	Found *atomic.Int64
}

// SetGoal sets Fraction for work that ends after a count or a number of seconds; 0 means no such limit.
func (w *Progress) SetGoal(whole int64, seconds float64) {
	w.Fraction = func(passed time.Duration) (share float64) {
		if whole > 0 {
			share = float64(w.Done.Load()) / float64(whole)
		}
		if seconds > 0 {
			share = max(share, passed.Seconds()/seconds)
		}
		return share
	}
}

// ShowProgress updates a progress line on a terminal every second, until stop is called.
func (s *Session) ShowProgress(w Progress) (stop func()) {
	began, last := time.Now(), int64(0)
	return s.showLine(func() string {
		now, passed := w.Done.Load(), time.Since(began)
		line := progressLine(passed, w.Noun, now, now-last, w.Fraction(passed))
		if w.Found != nil {
			line += fmt.Sprintf("; %d found", w.Found.Load())
		}
		last = now
		return line
	})
}

// showsProgress reports whether there is a terminal for progress lines.
func (s *Session) showsProgress() bool { return !s.JSON && IsTerminal(s.Err) }

// showLine replaces the terminal's last line every second, until stop is called.
func (s *Session) showLine(line func() string) (stop func()) {
	if !s.showsProgress() {
		return func() {}
	}
	ended, gone := make(chan struct{}), make(chan struct{})
	s.progressVisible.Store(true)
	go func() {
		defer close(gone)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-ended:
				s.progressVisible.Store(false)
				s.drawProgress("")
				return
			case <-tick.C:
			}
			s.drawProgress(line())
		}
	}()
	var once sync.Once
	return func() {
		once.Do(func() {
			close(ended)
			<-gone
		})
	}
}

// sharedTerminal lets results and the progress line take turns on one terminal.
type sharedTerminal struct {
	mu sync.Mutex
	// inLine is set while the results end in the middle of a line, which must not be erased.
	inLine bool
}

func (s *Session) drawProgress(line string) {
	s.terminal.mu.Lock()
	defer s.terminal.mu.Unlock()
	if !s.terminal.inLine {
		fmt.Fprint(Unescaped(s.Err), clearLine+line)
	}
}

// BesideProgress returns a writer for results, which erases the progress line first if they go to a terminal.
func (s *Session) BesideProgress(w io.Writer) io.Writer {
	if !IsTerminal(w) {
		return w
	}
	return resultWriter{s, w}
}

type resultWriter struct {
	s   *Session
	out io.Writer
}

func (w resultWriter) Write(p []byte) (int, error) {
	t := &w.s.terminal
	t.mu.Lock()
	defer t.mu.Unlock()
	if w.s.progressVisible.Load() && !t.inLine {
		fmt.Fprint(Unescaped(w.s.Err), clearLine)
	}
	t.inLine = !bytes.HasSuffix(p, []byte("\n"))
	return w.out.Write(p)
}

// clearLine erases the progress line.
const clearLine = "\r\033[K"

// progressLine formats the count, the rate and the estimated remaining time.
func progressLine(passed time.Duration, what string, done, lately int64, share float64) string {
	line := fmt.Sprintf("%.0f s: %s, %d/s", passed.Seconds(), human.Count(int(done), what), lately)
	if share > 0 {
		line += fmt.Sprintf(", %.0f s to go", max(passed.Seconds()*(1-share)/share, 0))
	}
	return line
}
