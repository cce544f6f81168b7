// Package clientusage counts what each client of a broker has done in the last seconds, in bounded memory (decision 103).
//
// A [Table] has a row for each adminapi.ClientIdentity. A [Connection] belongs to a connection's write task and remembers
// its row, so a request takes only that row's lock, and allocates nothing. The table's lock is for a connection's first
// request, and for reports. It is taken before a row's lock.
//
// There is no task and no timer. A row has three slots of five seconds, and clears the old ones when it is next used.
//
// A full table evicts its lighter half (set.go). Their counts move to the rows of their families, in a smaller set that
// evicts in the same way, and from there to one total.
//
// Symptoms are recognized on each connection (symptoms.go), because a row may sum many processes with a default client ID.
package clientusage
