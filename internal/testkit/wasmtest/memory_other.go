//go:build !unix

package wasmtest

// reserve takes nothing: on this system a guest's memory is in the collected heap.
func reserve(int64) ([]byte, error) { return nil, nil }

// commit extends the data to a size.
func commit(_, data []byte, size int) ([]byte, error) {
	return append(data, make([]byte, size-len(data))...), nil
}

func unreserve([]byte) {}
