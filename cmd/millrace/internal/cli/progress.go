package cli

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/human"
)

// Progress is something that takes long, of which somebody may want to see how far it is.
type Progress struct {
	Noun string // in the singular
	Done *atomic.Int64
	// Fraction is how much of all of it is done, from 0 on; 0 when nobody knows. It is called by another goroutine.
	Fraction func(passed time.Duration) float64
}

// SetGoal is the share of work that ends after so many, or so many seconds; 0 means never.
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

// ShowProgress shows on a terminal, every second, how far work is; the function that it returns ends that.
func (s *Session) ShowProgress(w Progress) (stop func()) {
	if s.JSON || !IsTerminal(s.Err) {
		return func() {}
	}
	ended, gone := make(chan struct{}), make(chan struct{})
	s.progressVisible.Store(true)
	go func() {
		defer close(gone)
		began, tick := time.Now(), time.NewTicker(time.Second)
		defer tick.Stop()
		for last := int64(0); ; {
			select {
			case <-ended:
				s.progressVisible.Store(false)
				fmt.Fprint(Unescaped(s.Err), clearLine)
				return
			case <-tick.C:
			}
			now, passed := w.Done.Load(), time.Since(began)
			fmt.Fprint(Unescaped(s.Err), clearLine+progressLine(passed, w.Noun, now, now-last, w.Fraction(passed)))
			last = now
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

// clearLine takes the line away on which a terminal shows the progress.
const clearLine = "\r\033[K"

// progressLine says how far work is, and how long it will take if it goes on like this.
func progressLine(passed time.Duration, what string, done, lately int64, share float64) string {
	line := fmt.Sprintf("%.0f s: %s, %d/s", passed.Seconds(), human.Count(int(done), what), lately)
	if share > 0 {
		line += fmt.Sprintf(", %.0f s to go", max(passed.Seconds()*(1-share)/share, 0))
	}
	return line
}

// IsTerminal says whether a person may be at the other end of an input or an output.
func IsTerminal(end any) bool {
	if w, ok := end.(textWriter); ok {
		end = w.raw
	}
	f, ok := end.(*os.File)
	if !ok {
		return false
	}
	st, err := f.Stat()
	return err == nil && st.Mode()&os.ModeCharDevice != 0
}
