package wasmtest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"runtime"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"millrace/internal/testkit/wasmtest/rewrite"
)

// Guest is the machine code of a package's tests. Its methods are safe for concurrent use.
type Guest struct {
	Package Package
	// ID identifies the code.
	ID string

	cache   wazero.CompilationCache
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

// Load compiles the file that Link has returned on all cores, or takes its machine code from the cache.
func Load(ctx context.Context, cache Cache, p Package, file string) (*Guest, error) {
	linked, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	wasm, err := rewrite.Module(linked, agentName+".stalled")
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(wasm)
	dir, err := cache.entry("code", sum[:])
	if err != nil {
		return nil, err
	}
	entries, _ := os.ReadDir(dir)
	g := &Guest{Package: p, ID: fmt.Sprintf("%.8x", sum)}
	err = g.compile(ctx, wasm, dir)
	if err != nil && len(entries) > 0 && ctx.Err() == nil { // the cached code may be corrupt
		err = errors.Join(os.RemoveAll(dir), g.compile(ctx, wasm, dir))
	}
	if err != nil {
		return nil, fmt.Errorf("compile the tests of %s to machine code: %w", p.ImportPath, err)
	}
	return g, nil
}

func (g *Guest) compile(ctx context.Context, wasm []byte, cacheDir string) (err error) {
	if g.cache, err = wazero.NewCompilationCacheWithDir(cacheDir); err != nil {
		return err
	}
	g.runtime = wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCompilationCache(g.cache))
	_, err = wasi_snapshot_preview1.Instantiate(ctx, g.runtime)
	if err == nil {
		err = instantiateAgentHost(ctx, g.runtime)
	}
	if err == nil {
		// A single worker would not notice an interrupt.
		workers := experimental.WithCompilationWorkers(ctx, max(runtime.GOMAXPROCS(0), 2))
		g.module, err = g.runtime.CompileModule(workers, wasm)
	}
	if err != nil {
		g.Close()
	}
	return err
}

// Close frees the code. No test may be running.
func (g *Guest) Close() {
	_ = g.runtime.Close(context.Background())
	_ = g.cache.Close(context.Background())
}

// instantiateAgentHost provides the functions that package agent imports.
func instantiateAgentHost(ctx context.Context, r wazero.Runtime) error {
	b := r.NewHostModuleBuilder("millrace")
	for name, function := range map[string]any{
		"time_limit":   func(ctx context.Context) int64 { return int64(instanceOf(ctx).limits.Time) },
		"memory_limit": func(ctx context.Context) int64 { return instanceOf(ctx).limits.Memory },
		"expired":      func(ctx context.Context) { instanceOf(ctx).beginDump(TimeLimit) },
		"stalled":      func(ctx context.Context) { instanceOf(ctx).beginDump(StepLimit) },
		"outside": func(ctx context.Context, at, size uint32) {
			in := instanceOf(ctx)
			in.dials.addOutside(in.text(at, size))
		},
		"refused": func(ctx context.Context, at, size uint32) {
			in := instanceOf(ctx)
			in.dials.refused.add(in.text(at, size))
		},
	} {
		b.NewFunctionBuilder().WithFunc(function).Export(name)
	}
	_, err := b.Instantiate(ctx)
	return err
}
