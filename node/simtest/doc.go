// Package simtest has the tests that drive whole brokers in the simulator, through the API of package node. Tests with
// an upper limit on time belong here, because simulated time does not depend on the machine.
package simtest
