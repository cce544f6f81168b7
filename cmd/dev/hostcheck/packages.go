package main

import "strings"

// level is the strictness of the rules for a package.
type level int

const (
	// free packages are not checked. They implement the host interface or run outside the simulator: machine,
	// cmd, chaos.
	free level = iota
	// repeatable packages implement the simulator. They may start goroutines and share memory (the race build
	// does), but must not use an unseeded generator or depend on map iteration order.
	repeatable
	// hostInterface is node/host, the host interface. It implements the types that tasks share, so it may also import
	// sync.
	hostInterface
	// simulated packages access their environment only through the host interface.
	simulated
)

// exceptions lists the packages that are not simulated, by import path without the module's name. Every other package of the
// module is, so that a new one starts under the rule. A name that ends in a slash stands for everything below it.
var exceptions = map[string]level{
	"millrace":                    free,
	"millracetest":                free,
	"millracetest/":               free,
	"drivers/":                    free,
	"examples/":                   free,
	"cmd/":                        free,
	"chaos":                       free,
	"linearizability":             free,
	"net/ports":                   free,
	"node/host":                   hostInterface,
	"node/host/hosttest":          free,
	"node/host/keystore":          free,
	"node/host/machine":           free,
	"node/host/mutant/mutanttest": free,
	"node/internal/storetest":     free,
	"internal/base/crc":           repeatable, // it asks what the processor can do, which changes no result
	"sim":                         repeatable,
	"sim/examples/":               free,
	"sim/rehearsal":               repeatable,
	"sim/story":                   free,
	"sim/trial":                   repeatable,

	// The directories of internal that lie below the broker are simulated.
	"internal/auth/":              free,
	"internal/backend/":           free,
	"internal/client/":            free,
	"internal/format/":            free,
	"internal/server/":            free,
	"internal/system/":            free,
	"internal/testkit/":           free,
	"internal/testkit/buckettest": simulated,
	"internal/base/driver":        free,          // its message depends on the platform
	"internal/base/human":         free,          // commands parse times relative to the real clock
	"internal/base/release":       free,          // it reads the binary's build information
	"internal/storage/diskwatch":  hostInterface, // all tasks of a broker share its Tracker
}

// module is the name of this module, with the slash that follows it in import paths.
const module = "millrace/"

// relativePath returns a package's path within this module, and whether it belongs to this module. The root package
// has the name that it declares.
func relativePath(importPath string) (pkg string, inside bool) {
	if importPath+"/" == module {
		return "millrace", true
	}
	return strings.CutPrefix(importPath, module)
}

// levelOf returns the rule for an import path, which may be a test variant as go list names it
// ("millrace/wal [millrace/wal.test]") or an external test package ("millrace/wal_test").
func levelOf(path string) level {
	path, _, _ = strings.Cut(path, " ")
	path = strings.TrimSuffix(path, "_test")
	pkg, ok := relativePath(path)
	if !ok {
		return free
	}
	if l, ok := exceptions[pkg]; ok {
		return l
	}
	for i := range pkg {
		if l, ok := exceptions[pkg[:i+1]]; ok && pkg[i] == '/' {
			return l
		}
	}
	return simulated
}

// forbiddenImports lists the packages that simulated packages may not import, with their replacements. A name
// that ends in a slash matches everything below it.
var forbiddenImports = map[string]string{
	"sync":          "share state through the types of node/host",
	"sync/":         "share state through the types of node/host",
	"os":            "use host.Disk",
	"os/":           "use the host interface (node/host)",
	"io/ioutil":     "use host.Disk",
	"path/filepath": "host.Disk takes slash-separated names: use path",
	"embed":         "use host.Disk",
	"net":           "use host.Transport",
	"net/":          "use host.Transport",
	"syscall":       "use the host interface (node/host)",
	"crypto/rand":   "use host.Host.Secure",
	"hash/maphash":  "its seed differs in every process: use a keyed hash with a seed from the host",
	"runtime":       "its results differ between runs",
	"runtime/":      "its results differ between runs",
	"log":           "use the logger in host.Host",
	"unique":        "its order and lifetime depend on the garbage collector",
	"weak":          "its lifetime depends on the garbage collector",
	"plugin":        "use the host interface (node/host)",

	"golang.org/x/sys/": "use the host interface (node/host)",
}

// allowedImports are exceptions to the prefixes of forbiddenImports: they only compute.
var allowedImports = map[string]bool{
	"net/netip": true,
	"net/url":   true,
}

// hostImports may be imported by node/host although simulated packages may not.
var hostImports = map[string]bool{
	"sync":        true,
	"sync/atomic": true,
}

// importRefused returns why a package of the given level may not import path, or "".
func importRefused(l level, path string) string {
	if l < hostInterface || allowedImports[path] || (l == hostInterface && hostImports[path]) {
		return ""
	}
	if why, ok := forbiddenImports[path]; ok {
		return why
	}
	for i := range path {
		if path[i] == '/' {
			if why, ok := forbiddenImports[path[:i+1]]; ok {
				return why
			}
		}
	}
	return ""
}
