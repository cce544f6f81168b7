// Command compat runs Kafka clients against Millrace, and compares the records consumed with those produced.
//
//	compat --table docs/compatibility.md              run every client against build/millrace, and write the page
//	compat --clients "java 4.4,kafkajs"               run only these
//	compat --clients libraries                        run one kind: libraries, systems, scenarios or http
//	compat --clients "quick starts" --places one      run the examples of docs/clients.md
//	compat --broker kafka                             run against Apache Kafka, to validate the checks
//	compat --answers docs/internals/client-errors.md  inject every error code into three clients
//	compat --install                                  only fetch and build the clients
//
// It starts a single broker and a cluster of three, and writes reference topics for the clients to read. Each
// client runs all of its checks against the single broker, and those that depend on leaders and coordinators
// against the cluster. A harness is a program in the client's language, in the directory named after the
// language; the function harness describes its arguments and output. Checks that need only command lines and
// franz-go are in this package. All harnesses generate the same records by the same rule, so that each client
// can verify what another wrote.
//
// The checks of share consumers are written once, in shares.go. A driver in the client's language runs the consumers for them;
// see shareDriver. share_order.go has workers of all three libraries in one group, on a cluster of its own.
//
// The cases of docs/internals/differences.md are in differences.go. They also use drivers, one for each library, against
// `millrace start --faults`.
//
// The clients of the Schema Registry and the HTTP APIs run against clusters of their own; see registry.go. Their
// harnesses and schemas are in the directory registry.
//
// Tiered storage, the migration from Apache Kafka and the failback follow the manual on clusters of their own; see procedure.go.
// commands.txt runs Millrace's own commands against Apache Kafka. --kafka selects Kafka's release for that and for the migration.
//
// The directory ecosystem has configurations of third-party systems, and a program that runs them against a
// broker that is killed halfway. compat runs those that install quickly; docs/ecosystem.md lists all.
//
// A client that cannot be installed or run counts as a failure. Expected failures are listed in exceptions.go,
// with their reasons.
package main
