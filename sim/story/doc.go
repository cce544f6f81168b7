// Package story writes the failure report of `millrace sim why`. A [Tale] is the recording of a run, [Page] renders it as
// one page of text, and [HTML] as a timeline with lanes for nodes, clients, disks and links.
//
// A report starts with the violated check and its impact (Tale.Check). It then lists the relevant faults, the moment that
// determined the outcome, the first bad event, and the state of each replica at that point.
//
// A [Report] is the short form that every failed run prints. It needs no recording, and fits on a screen.
package story
