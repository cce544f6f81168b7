// Package admin inspects and administers a cluster over the Kafka protocol, for the command line and any other front end.
//
// A [Client] sends the requests and draws the conclusions: health, consumer lag, offset reset and reassignment plans, and
// explanations of records, groups, transactions and ACL decisions. Results are plain data. Their JSON form is the --json output
// of the commands, so fields must not be renamed or removed. The package prints nothing, and knows neither flags nor exit codes.
//
// Most operations work with any Kafka-compatible broker. Those that need more than the protocol offers use a tagged field
// (adminapi.TellTag), which other brokers ignore; they then return less detail, or an [Error].
//
// An [Error] is already explained for an operator. Other errors wrap a Kafka error code or a network error, often inside a
// [TopicError], [GroupError], [TransactionError] or [UserError] that names the resource.
//
// Package millrace may import this package through internal/server/web, so it must not import millrace.
package admin
