package wasmtest

import (
	"fmt"
	"slices"
	"strings"
)

// The explanations of dials. Two have a place for the address.
const (
	outsideText = "the test has dialled the outside host %s, which fails: a simulated test reaches only servers that " +
		"it starts itself. Replace that server by a fake, or by httptest"
	ignoredText = "The test has ignored that error, so a pass would say nothing about the code that needs the host. " +
		"For a host that is meant to be unreachable, use a name that ends in .invalid"
	refusedText = "the test has dialled %s, where it runs no server: a simulated test does not reach the servers of " +
		"this machine"
)

// maxAddresses limits each list of addresses.
const maxAddresses = 5

// failedDials are the addresses that a guest has not reached.
type failedDials struct {
	// outside are other hosts. invalid are names that no network resolves (RFC 6761), so their dials fail as intended.
	outside, invalid addresses
	// refused are ports of the guest itself.
	refused addresses
}

type addresses []string

func (a *addresses) add(address string) {
	if len(*a) < maxAddresses && !slices.Contains(*a, address) {
		*a = append(*a, address)
	}
}

func (a addresses) explained(format string) (lines []string) {
	for _, address := range a {
		lines = append(lines, fmt.Sprintf(format, address))
	}
	return lines
}

// addOutside records a name, or an IP address with a port.
func (d *failedDials) addOutside(address string) {
	if strings.HasSuffix(strings.ToLower(strings.TrimSuffix(address, ".")), ".invalid") {
		d.invalid.add(address)
	} else {
		d.outside.add(address)
	}
}

// explain adds the dials to a result. A dial of an outside host turns a pass into a failure. A refusal does not: it is
// ordinary in a test that stops its own server.
func (d *failedDials) explain(r *Result) {
	outside := d.outside.explained(outsideText)
	if r.Status == Passed && len(outside) > 0 {
		r.Status, r.Cause, r.Diagnosis = Failed, OutsideHost, strings.Join(append(outside, ignoredText), "\n")
		return
	}
	r.Notes = slices.Concat(outside, d.invalid.explained(outsideText))
	if r.Status != Passed {
		r.Notes = append(r.Notes, d.refused.explained(refusedText)...)
	}
}
