package mutant

// Built reports whether the build contains the planted bugs. The overlay of `make mutants` makes it true.
const Built = false

var enabled string

// Enable enables one planted bug, or none if name is "". It must be called before any task starts.
func Enable(name string) {
	if !Built {
		panic("mutant: this build has no planted bugs; see `make mutants` for how to build one that does")
	}
	enabled = name
}

// On reports whether the named bug is enabled.
func On(name string) bool { return Built && enabled == name }
