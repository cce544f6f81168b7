// Package healthtest divides the kinds of problems between the two tests that follow their actions, so that none is left out.
//
// Each test causes a problem, does what its action says, and sees it end. TestActions of package node does so in the simulator,
// with the admin calls of any command that the action names. TestActions of cmd/millrace runs the action's own command lines
// against real brokers. A new kind belongs to the former unless it is added to the list in this package.
package healthtest
