package main

import (
	"cmp"
	"sync"
)

// results collects the outcomes of a producer's asynchronous sends.
type results struct {
	pending sync.WaitGroup
	mu      sync.Mutex
	first   error
}

func (r *results) done(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.first = cmp.Or(r.first, err)
	r.pending.Done()
}

// flush waits for all sends, and returns the first error since the last call.
func (r *results) flush() error {
	r.pending.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.first
	r.first = nil
	return err
}
