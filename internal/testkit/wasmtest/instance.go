package wasmtest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"math"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/experimental/sysfs"
	"github.com/tetratelabs/wazero/sys"

	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/wasmtest/guestfs"
	"millrace/internal/testkit/wasmtest/rewrite"
)

// instance is the host's state of one run of a guest. Only the guest's thread uses it.
type instance struct {
	pkg    Package
	limits Limits
	ctx    context.Context

	module api.Module
	// steps is the guest's count of the steps that it may still take.
	steps api.MutableGlobal
	// elapsed is the guest's time since its start, and lateness the source of the delays of its timers.
	elapsed  time.Duration
	lateness *rand.Rand
	files    *guestfs.FS
	trace    hash.Hash

	output clipped
	// exceeded is the limit that has ended the run, if any. From then on the guest's output goes to dump.
	exceeded Cause
	dump     []byte
	dials    failedDials
}

type instanceKey struct{}

func instanceOf(ctx context.Context) *instance { return ctx.Value(instanceKey{}).(*instance) }

// Run runs a case in a fresh instance of the guest. It returns an error only if it was cancelled, or if the host
// failed.
func (g *Guest) Run(ctx context.Context, c Case) (Result, error) {
	pattern := cmp.Or(c.Run, "^"+c.Test+"$")
	in, ended, err := g.execute(ctx, c, "-test.v", "-test.paniconexit0", "-test.run="+pattern)
	if err != nil {
		return Result{}, err
	}
	return in.result(c.Test, ended), nil
}

// execute runs the guest until it exits or traps, which ended describes.
func (g *Guest) execute(ctx context.Context, c Case, flags ...string) (in *instance, ended, err error) {
	in = &instance{
		pkg: g.Package, limits: c.Limits.orDefaults(), ctx: ctx,
		lateness: rand.New(newSource("clock", c.Seed)), trace: sha256.New(),
	}
	config, err := in.configure(c, flags)
	if err != nil {
		return nil, nil, err
	}
	memory, err := newMemory(in)
	if err != nil {
		return nil, nil, err
	}
	defer memory.release()
	withHost := experimental.WithMemoryAllocator(context.WithValue(ctx, instanceKey{}, in), memory)
	if in.module, err = g.runtime.InstantiateModule(withHost, g.module, config); err != nil {
		return nil, nil, fmt.Errorf("start the tests of %s: %w", g.Package.ImportPath, err)
	}
	defer in.module.Close(withHost)
	in.steps = in.module.ExportedGlobal(rewrite.Steps).(api.MutableGlobal)
	in.steps.Set(uint64(in.limits.Steps))
	_, ended = in.module.ExportedFunction("_start").Call(withHost)
	in.recordProgress()
	return in, ended, cmp.Or(ctx.Err(), memory.err)
}

func newSource(purpose string, seed uint64) *rand.ChaCha8 {
	return rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, purpose, seed)))
}

// configure gives the guest its arguments, environment, files, randomness and clock. None comes from the machine.
func (in *instance) configure(c Case, flags []string) (wazero.ModuleConfig, error) {
	below, err := filepath.Rel(in.pkg.ModuleDir, in.pkg.Dir)
	if err != nil {
		return nil, err
	}
	in.files = guestfs.New(guestfs.Options{
		Source: in.pkg.ModuleDir, Now: in.wallTime, MaxBytes: in.limits.Memory, Full: func() { in.abort(MemoryLimit) },
	})
	// The agent's timer for the same limit starts earlier, so it expires first. The flag sets t.Deadline.
	args := slices.Concat([]string{in.pkg.Name + ".test", "-test.timeout=" + in.limits.Time.String()}, flags, c.Args)
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions().WithArgs(args...).
		WithStdout(in).WithStderr(in).
		WithFSConfig(wazero.NewFSConfig().(sysfs.FSConfig).WithSysFSMount(in.files, "/")).
		WithRandSource(newSource("random", c.Seed)).
		WithNanotime(in.readMonotonic, 1).WithWalltime(in.readWall, 1).WithNanosleep(in.sleep)
	for _, variable := range append([]string{
		"PWD=" + path.Join(guestfs.Source, filepath.ToSlash(below)), "TMPDIR=" + guestfs.Temp, "HOME=" + guestfs.Temp,
		simguest.SeedVariable + "=" + strconv.FormatUint(c.Seed, 10),
	}, c.Env...) {
		name, value, _ := strings.Cut(variable, "=")
		config = config.WithEnv(name, value)
	}
	return config, nil
}

// Write takes the guest's standard output and error.
func (in *instance) Write(p []byte) (int, error) {
	if in.exceeded != "" {
		in.dump = append(in.dump, p...)
		return len(p), nil
	}
	in.trace.Write(p)
	in.output.add(p)
	in.charge(hostCallSteps + int64(len(p)))
	return len(p), nil
}

// text copies a string from the guest's memory.
func (in *instance) text(at, size uint32) string {
	data, _ := in.module.Memory().Read(at, size)
	return string(data)
}

// recordProgress adds the guest's time and its count of steps to the hash. Two runs that differ in anything soon
// differ in those.
func (in *instance) recordProgress() {
	var record [16]byte
	binary.LittleEndian.PutUint64(record[:], uint64(in.elapsed))
	binary.LittleEndian.PutUint64(record[8:], in.steps.Get())
	in.trace.Write(record[:])
}

// beginDump notes that the guest has exceeded a limit, and is about to print its goroutines and exit.
func (in *instance) beginDump(limit Cause) {
	in.exceeded = cmp.Or(in.exceeded, limit)
	in.steps.Set(math.MaxInt64)
}

// abort ends a guest from one of its calls to the host.
func (in *instance) abort(limit Cause) {
	in.exceeded = cmp.Or(in.exceeded, limit)
	panic(sys.NewExitError(1))
}

// exitCode returns the code with which a guest has exited, and false if it has trapped.
func exitCode(ended error) (uint32, bool) {
	if exit, ok := errors.AsType[*sys.ExitError](ended); ok {
		return exit.ExitCode(), true
	}
	return 0, ended == nil
}
