// Package browse finds records for people: the newest ones, from an offset or a time, with a key or a [Phrase], by a CEL filter, or live.
//
// # Reading
//
// A [Search] fetches with package logread through the caller's client, so the user's ACLs and quotas apply and no group
// is joined. The range of each partition is fixed when the search opens, so an empty topic answers at once.
//
// Kafka can only read forward. A search therefore works in rounds: it reads a window of each partition, and merges the matches by
// timestamp. For "newest first" the windows move backward. They start at the size of one page and grow to a round of about 32 MiB.
// Each partition's records are reported in offset order. A match is reported once every other partition has been
// searched as far as its time, or has a later match waiting. Only a shortened copy of a match is kept.
//
// Every [Update] has a [Cursor] that continues after the records reported so far, without gaps or repeats. The server keeps no
// state between requests. [Search.Follow] repeats a search for the newest records on what was appended since the last one, so it
// skips records instead of falling behind.
//
// [Search.Export] reads a search to its end, and fails where a page would warn. `millrace consume` reads with a
// consumer. Both give their records to a [Printer], which tests and renders them on all cores.
//
// A search includes the records that read_committed consumers do not get, and marks them as [Hidden].
//
// Every search has a [Tally] of the records that it could not judge, because they could not be decoded or the filter
// failed.
//
// # Limits
//
// A run ends when its [Budget] is spent. Searches with a key or filter also need one of the [Slots]. Package filter
// limits the cost for each record.
//
// # Decoding
//
// [Decode] uses the format that the user has chosen. Otherwise it tries the schema registry, JSON and text, and falls back to hex with
// a guess. A phrase finds a guess, but a filter never sees one. A key or value is decoded only if a condition uses it,
// and then once for all conditions and for the output.
package browse
