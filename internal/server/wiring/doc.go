// Package wiring connects a broker to the operating system and to the libraries that simulated code may not import.
//
// Package millrace declares the public options and orders the steps of a start. The steps are here:
//
//   - [ResolveProviders] reads the files and environment variables that configs refer to.
//   - [ChooseDir] and [Options.OpenHost] open the data directory.
//   - [Options.Open] adds TLS and SASL listeners, buckets, tables, the schema decoder and the peer transport to a node.Config.
//   - [SourceDialer] connects mirrors to their sources, and [FillAdvertisedHosts] completes the advertised addresses.
//   - [EnsureTopic] creates the initial topics.
//   - [AwaitShutdown] and [AwaitTasks] keep a stalled disk from blocking a shutdown forever.
//
// The external tests start brokers through package millrace, so they are also the tests of that package.
package wiring
