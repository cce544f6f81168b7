package main

import (
	"go/ast"
	"go/types"
)

// forbiddenNames lists package-level names that bypass the host interface in otherwise allowed packages, with
// their replacements.
var forbiddenNames = map[string]map[string]string{
	"time": {
		"Now":          "use host.Clock.Now or host.Clock.Wall",
		"Since":        "subtract instants of host.Clock",
		"Until":        "subtract instants of host.Clock",
		"Sleep":        "use host.Clock.Sleep",
		"After":        "use host.Waiter.WaitUntil",
		"AfterFunc":    "use host.Waiter.WaitUntil",
		"Tick":         "use host.Waiter.WaitUntil",
		"NewTimer":     "use host.Waiter.WaitUntil",
		"NewTicker":    "use host.Waiter.WaitUntil",
		"Local":        "the time zone differs between machines: use time.UTC",
		"LoadLocation": "time zones are read from the machine's files: use time.UTC",
	},
	"context": {
		"WithTimeout":       "use host.Waiter.WaitUntil",
		"WithTimeoutCause":  "use host.Waiter.WaitUntil",
		"WithDeadline":      "use host.Waiter.WaitUntil",
		"WithDeadlineCause": "use host.Waiter.WaitUntil",
		"AfterFunc":         "it starts a goroutine: use host.Tasks",
	},
	"uuid": {
		"New":   "it reads the machine's randomness: fill a uuid.UUID from host.Host.Secure",
		"NewV4": "it reads the machine's randomness: fill a uuid.UUID from host.Host.Secure",
		"NewV7": "it reads the machine's clock and randomness: fill a uuid.UUID from host.Host.Secure",
	},
	"iter": {
		"Pull":  "it starts a coroutine: use host.Tasks",
		"Pull2": "it starts a coroutine: use host.Tasks",
	},
	"log/slog": {
		"Default": "use the logger in host.Host", "SetDefault": "use the logger in host.Host",
		"Debug": "use the logger in host.Host", "DebugContext": "use the logger in host.Host",
		"Info": "use the logger in host.Host", "InfoContext": "use the logger in host.Host",
		"Warn": "use the logger in host.Host", "WarnContext": "use the logger in host.Host",
		"Error": "use the logger in host.Host", "ErrorContext": "use the logger in host.Host",
		"Log": "use the logger in host.Host", "LogAttrs": "use the logger in host.Host",
	},
	"fmt": {
		"Print": "use the logger in host.Host", "Println": "use the logger in host.Host", "Printf": "use the logger in host.Host",
		"Scan": "use the host interface (node/host)", "Scanln": "use the host interface (node/host)", "Scanf": "use the host interface (node/host)",
	},
}

// seededRandom lists what math/rand and math/rand/v2 offer besides their global generators.
var seededRandom = map[string]bool{"New": true, "NewSource": true, "NewZipf": true, "NewPCG": true, "NewChaCha8": true}

// mapOrder lists functions that expose map iteration order.
var mapOrder = map[string]map[string]bool{
	"maps": {"Keys": true, "Values": true, "All": true},
}

// name checks one use of a package-level name.
func (c *checker) name(id *ast.Ident) {
	obj := c.pass.TypesInfo.Uses[id]
	if obj == nil {
		return
	}
	if b, ok := obj.(*types.Builtin); ok {
		if b.Name() == "recover" && c.level >= hostInterface && !c.inTest {
			c.report(id, "recover in a simulated package: a killed task must unwind, and a panic must crash the node")
		}
		if b.Name() == "close" && c.level >= hostInterface && !c.inTest {
			c.report(id, "channel operation in a simulated package: use host.Queue or host.Future")
		}
		return
	}
	if obj.Pkg() == nil || obj.Parent() != obj.Pkg().Scope() {
		c.method(id, obj)
		return
	}
	path := obj.Pkg().Path()
	switch path {
	case "math/rand", "math/rand/v2":
		if _, isFunc := obj.(*types.Func); isFunc && !seededRandom[obj.Name()] {
			c.report(id, "%s.%s uses the unseeded global generator: use host.Random", path, obj.Name())
		}
		return
	case "maps":
		if mapOrder[path][obj.Name()] && !c.inTest && !c.sorted[id] {
			c.orderReport(id, "%s.%s depends on map iteration order: pass it directly to slices.Sorted", path, obj.Name())
		}
		return
	}
	if why := forbiddenNames[path][obj.Name()]; why != "" && c.level >= hostInterface && !c.inTest {
		c.report(id, "%s.%s in a simulated package: %s", path, obj.Name(), why)
	}
}

// method checks one use of a method or field.
func (c *checker) method(id *ast.Ident, obj types.Object) {
	if obj.Pkg() == nil || c.inTest {
		return
	}
	if obj.Pkg().Path() == "reflect" && (obj.Name() == "MapKeys" || obj.Name() == "MapRange") {
		c.orderReport(id, "reflect's %s depends on map iteration order", obj.Name())
	}
}

// sortedArgument marks the maps.Keys or maps.Values that is the direct argument of slices.Sorted. (SortedFunc is not
// enough: what compares equal keeps the map's order.)
func (c *checker) sortedArgument(call *ast.CallExpr) {
	if len(call.Args) == 0 || !c.isFunc(call.Fun, "slices", "Sorted") {
		return
	}
	if inner, ok := ast.Unparen(call.Args[0]).(*ast.CallExpr); ok {
		if sel, ok := ast.Unparen(inner.Fun).(*ast.SelectorExpr); ok {
			c.sorted[sel.Sel] = true
		}
	}
}

// isFunc reports whether e names one of the functions of the package with the given path.
func (c *checker) isFunc(e ast.Expr, path string, names ...string) bool {
	e = ast.Unparen(e)
	if ix, ok := e.(*ast.IndexExpr); ok {
		e = ix.X
	}
	sel, ok := e.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	obj := c.pass.TypesInfo.Uses[sel.Sel]
	if obj == nil || obj.Pkg() == nil || obj.Pkg().Path() != path || obj.Parent() != obj.Pkg().Scope() {
		return false
	}
	for _, n := range names {
		if obj.Name() == n {
			return true
		}
	}
	return false
}
