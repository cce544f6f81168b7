package diskwatch

import (
	"slices"

	"millrace/node/host"
)

// Sender is a host.Conn that accepts the files of a wrapped disk in its parts.
type Sender interface{ SendsWrappedFiles() }

// PartsFor returns parts that c can send. It does not modify the argument.
func PartsFor(c host.Conn, parts []host.Part) []host.Part {
	if _, ok := c.(Sender); ok || !slices.ContainsFunc(parts, func(p host.Part) bool { return p.File != nil }) {
		return parts
	}
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].File = Unwrap(parts[i].File)
	}
	return parts
}

// Unwrap returns the host's own file for a file of a wrapped disk, and any other file as it is.
func Unwrap(f host.File) host.File {
	if wrapped, ok := f.(*file); ok {
		return Unwrap(wrapped.inner)
	}
	return f
}

// PendingRead is a read that bypasses a file's methods.
type PendingRead struct {
	observer Observer
	token    int
}

// BeginRead reports a read of f to its observer, if it has one. The read must not include a wait for the network.
func BeginRead(f host.File) PendingRead {
	wrapped, ok := f.(*file)
	if !ok {
		return PendingRead{}
	}
	op := Operation{Class: Read, Verb: "sendfile", Name: wrapped.name}
	return PendingRead{wrapped.observer, wrapped.observer.Begin(op)}
}

// End reports that the read has returned.
func (r PendingRead) End() {
	if r.observer != nil {
		r.observer.End(r.token)
	}
}
