// Package voters chooses the voters of the controller quorum, as a pure function.
//
// Every broker has a replica of the catalog. One, three or five of them vote: as many as the cluster allows, spread
// over the racks. The active controller proposes one [NextChange] after the other until that holds.
package voters
