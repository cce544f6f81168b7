package parallel

// Requests is how many requests of one task are in flight at most.
const Requests = 16

// Map calls a function that waits for a server, for several items at a time. The results are in the order of the items.
// It stops at the first item that fails, and returns its error, so that the error does not depend on the timing.
func Map[T, R any](items []T, call func(T) (R, error)) ([]R, error) {
	calls := &Ordered{slots: make(chan struct{}, Requests)}
	results := make([]R, len(items))
	for i, item := range items {
		step := func() func() error {
			var err error
			results[i], err = call(item)
			return func() error { return err }
		}
		if calls.Go(step) != nil {
			break
		}
	}
	if err := calls.Wait(); err != nil {
		return nil, err
	}
	return results, nil
}

// Each is Map for a function without a result.
func Each[T any](items []T, call func(T) error) error {
	_, err := Map(items, func(item T) (struct{}, error) { return struct{}{}, call(item) })
	return err
}
