// Package memory bounds what HTTP requests make a broker hold: bodies, and the records, headers and lists that are
// parsed from them.
//
// A request has an [Account] of the server's [Budget]. It charges a [Hold] before it allocates, and the server releases
// whatever is left when the request ends. Most requests use the account's own hold. A stream takes one for each record
// and releases it once the record is written, so an idle stream holds nothing.
//
// Three rules keep the budget from blocking requests:
//
//   - The first [FreeBytes] of a request are not charged, so large uploads do not delay ordinary requests or small
//     records.
//   - Holds grow in steps, so all of them could wait for each other. The oldest one that does not fit therefore leaves
//     the budget, and never waits again. Only one does so at a time, which also admits a request that is larger than
//     the budget.
//   - While others wait, a request that holds memory and waits for its client is interrupted after two seconds.
package memory
