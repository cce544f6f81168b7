package cli

import (
	"fmt"
	"os"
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
				fmt.Fprint(Unescaped(s.Err), clearLine)
				return
			case <-tick.C:
			}
			fmt.Fprint(Unescaped(s.Err), clearLine+line())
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

// IsTerminal reports whether an input or output stream is a terminal.
func IsTerminal(end any) bool {
	if w, ok := end.(textWriter); ok {
		end = w.raw
	}
	f, ok := end.(*os.File)
	return ok && isTerminal(f)
}
