// Package millrace embeds a broker of Millrace, a distributed log that speaks the Kafka protocol, in a Go program.
//
//	broker, err := millrace.Start(ctx, millrace.Options{Dir: "data"})
//	if err != nil {
//		return err
//	}
//	defer broker.Close()
//
// Any Kafka client can connect to broker.Addr(). An acknowledged record is on disk, and survives a restart on the same
// directory. Without a directory the data is temporary. [Options.HTTP] enables Prometheus metrics and health checks.
//
// A program may run any number of brokers, which share nothing. A broker handles no signals, changes no runtime settings, prints
// nothing and never exits the process. Failures are returned by [Start] or [Broker.Wait]. The only global effect comes from the
// Prometheus client library: it imports package expvar, which registers /debug/vars on http.DefaultServeMux.
//
// The clouds' object stores, Amazon MSK's IAM, Iceberg tables and the console need large libraries, so a program has
// them only if it imports their drivers. Without one, the error names its import line. This import adds them all:
//
//	import _ "millrace/drivers/all"
//
// Package millrace/millracetest starts a broker for a test in one line, with fault injection.
package millrace
