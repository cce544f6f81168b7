package host

// Resolver is an optional interface of a Transport that looks up host names apart from dialling them. Without it, the
// deadline of Dial covers the look-up too.
type Resolver interface {
	// Resolve starts a look-up and does not block. The result is set at the deadline at the latest. Callers may abandon it.
	Resolve(name string, deadline Instant) *Future[Resolution]
}

// Resolution is the result of a look-up: at least one address, or an error.
type Resolution struct {
	// Addresses have no port. Transport.Dial connects to them without a look-up.
	Addresses []string
	Err       error
}
