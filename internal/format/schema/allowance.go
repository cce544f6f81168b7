package schema

// usualExpansion covers the JSON of an ordinary payload with its index, even if each value takes one byte.
const usualExpansion = 32

// escapeBytes is the length of the longest escape for one byte.
const escapeBytes = len(`\u0000`)

// Allowance reserves the memory of a conversion whose size shows only while it runs, and limits it to MaxConverted. The
// zero value does neither.
type Allowance struct {
	// covered is 0 for the zero value.
	covered int
	release func()
}

// Begin reserves what is usual for a payload. The same rules apply as for Reserve.
func (a *Allowance) Begin(payload []byte) error {
	a.covered = freeBytes
	if len(payload) <= freeBytes/usualExpansion {
		return nil
	}
	limit := MaxConverted()
	if len(payload) > limit {
		return ConversionTooLarge()
	}
	a.covered = usualExpansion * min(len(payload), limit/usualExpansion)
	a.release = Reserve(a.covered)
	return nil
}

// Cover is called with the memory in use, or about to be used. Beyond the usual it takes the whole budget, because
// conversions that grew in steps would all wait with what they have built.
func (a *Allowance) Cover(bytes int) error {
	if bytes <= a.covered {
		return nil
	}
	return a.takeAll(bytes)
}

// CoverString is Cover before a string is added, whose escapes can take six times its length. With ascii, all bytes
// beyond ASCII are escaped too.
func (a *Allowance) CoverString(bytes int, data []byte, ascii bool) error {
	if len(data) <= (a.covered-bytes)/escapeBytes || a.covered == 0 {
		return nil
	}
	for _, c := range data {
		bytes++
		if c < ' ' || (ascii && c > '~') {
			bytes += escapeBytes - 1
		}
	}
	return a.Cover(bytes)
}

func (a *Allowance) takeAll(bytes int) error {
	limit := MaxConverted()
	switch {
	case a.covered == 0:
		return nil
	case bytes > limit:
		return ConversionTooLarge()
	}
	a.Release()
	a.covered, a.release = limit, Reserve(budgetBytes)
	return nil
}

// Release returns the memory.
func (a *Allowance) Release() {
	if a.release != nil {
		a.release()
	}
	*a = Allowance{}
}
