package parallel

import (
	"fmt"
	"runtime"
	"sync/atomic"
)

// Ordered runs steps concurrently, and finishes them one at a time in the order in which they were started. Only one
// goroutine may call its methods.
type Ordered struct {
	// slots limits the steps that have started and not finished, and so the memory of their results.
	slots chan struct{}
	// last is closed when the latest step has finished. It is nil before the first.
	last    chan struct{}
	failure atomic.Pointer[error]
}

// NewOrdered returns an Ordered with one step more than there are cores, so that they stay busy while a step finishes.
func NewOrdered() *Ordered { return &Ordered{slots: make(chan struct{}, runtime.GOMAXPROCS(0)+1)} }

// NewLimited is NewOrdered for at most so many cores, as for one of a broker's requests.
func NewLimited(cores int) *Ordered {
	return &Ordered{slots: make(chan struct{}, min(cores, runtime.GOMAXPROCS(0))+1)}
}

// Go starts a step once there is a slot for it. The function that the step returns is called after those of all earlier
// steps, unless one of them has failed. Go then returns that error, and starts nothing. A panic counts as an error,
// because it would otherwise stop a broker.
func (o *Ordered) Go(step func() (finish func() error)) error {
	o.slots <- struct{}{}
	if err := o.err(); err != nil {
		<-o.slots
		return err
	}
	previous, done := o.last, make(chan struct{})
	o.last = done
	go func() {
		defer close(done)
		defer func() { <-o.slots }()
		var finish func() error
		err := recovering(func() error {
			finish = step()
			return nil
		})
		if previous != nil {
			<-previous
		}
		if o.err() != nil {
			return
		}
		if err == nil {
			err = recovering(finish)
		}
		if err != nil {
			o.failure.Store(&err)
		}
	}()
	return nil
}

// Wait returns the first error, once no step is running. After nil, further steps may be started.
func (o *Ordered) Wait() error {
	if o.last != nil {
		<-o.last
	}
	return o.err()
}

func (o *Ordered) err() error {
	if err := o.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func recovering(f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error: %v", cause)
		}
	}()
	return f()
}
