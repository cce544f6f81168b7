package schema

// usualExpansion covers the JSON of an ordinary payload with its index, even if each value takes one byte.
const usualExpansion = 32

// Allowance reserves the memory of a conversion whose size shows only while it runs. The zero value reserves nothing.
type Allowance struct {
	// covered is 0 if there is nothing more to reserve.
	covered int
	release func()
}

// Begin reserves what is usual for a payload. The same rules apply as for Reserve.
func (a *Allowance) Begin(payload []byte) {
	a.covered = max(usualExpansion*len(payload), freeBytes)
	if a.covered > freeBytes {
		a.release = Reserve(a.covered)
	}
}

// Cover is called with the memory in use. Beyond the usual it takes the whole budget, because conversions that grew in
// steps would all wait with what they have built.
func (a *Allowance) Cover(bytes int) {
	if bytes > a.covered && a.covered > 0 {
		a.takeAll()
	}
}

func (a *Allowance) takeAll() {
	a.Release()
	a.release = Reserve(budgetBytes)
}

// Release returns the memory.
func (a *Allowance) Release() {
	if a.release != nil {
		a.release()
	}
	*a = Allowance{}
}
