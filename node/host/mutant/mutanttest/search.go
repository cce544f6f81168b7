// Package mutanttest shows that the tests of a room notice its planted bugs. It needs a build that holds them: `make mutants`.
package mutanttest

import (
	"errors"
	"flag"
	"fmt"
	"testing"

	"millrace/node/host/mutant"
)

// Search plants a bug in a test of its own, which fails unless one of the first seeds shows the bug: find says how it was noticed.
func Search(t *testing.T, name string, seeds uint64, find func(seed uint64) error) {
	t.Run(name, func(t *testing.T) {
		mutant.Enable(name)
		defer mutant.Enable("")
		for seed := range seeds {
			if err := find(seed); err != nil {
				t.Logf("found by seed %d: %.300v", seed, err)
				return
			}
		}
		t.Errorf("not found in %d seeds", seeds)
	})
}

// Failure runs a test and returns why it fails, or nil.
func Failure(test func(testing.TB)) (err error) {
	p := &probe{}
	defer func() {
		if r := recover(); r != nil {
			err = errors.New(fmt.Sprint(r))
		}
	}()
	if test(p); p.why != "" {
		return errors.New(p.why)
	}
	return nil
}

// PropertyFailure is Failure for a property test, which draws its cases from the seed. With the seed of the environment every attempt
// of a Search would draw the same ones.
func PropertyFailure(seed uint64, test func(testing.TB)) error {
	if f := flag.Lookup("rapid.seed"); f != nil {
		defer f.Value.Set(f.Value.String()) //nolint:errcheck // it had that value
		if err := f.Value.Set(fmt.Sprint((seed + 1) << 32)); err != nil {
			panic(err)
		}
	}
	return Failure(test)
}

// probe is a test that ends at its first fatal failure by a panic.
type probe struct {
	testing.TB
	why string
}

func (p *probe) Helper()                   {}
func (p *probe) Name() string              { return "probe" }
func (p *probe) Logf(string, ...any)       {}
func (p *probe) Log(...any)                {}
func (p *probe) Failed() bool              { return p.why != "" }
func (p *probe) Fail()                     { p.why = "failed" }
func (p *probe) FailNow()                  { panic(p.why) }
func (p *probe) Errorf(f string, a ...any) { p.why += fmt.Sprintf(f, a...) }
func (p *probe) Error(a ...any)            { p.why += fmt.Sprint(a...) }
func (p *probe) Fatalf(f string, a ...any) { panic(p.why + fmt.Sprintf(f, a...)) }
func (p *probe) Fatal(a ...any)            { panic(p.why + fmt.Sprint(a...)) }
