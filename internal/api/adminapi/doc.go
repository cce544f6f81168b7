// Package adminapi declares Millrace's own admin operations: their names, their request and response types, and their
// encoding. Brokers, the CLI, the console and the simulator share it. It does no I/O.
//
// # Encoding
//
// A call travels as JSON in tagged field 19794 of DescribeLogDirs:
//
//	request    {"call": "remote.status", "request": {"topic": "orders"}}
//	response   {"call": "remote.status", "response": {...}}
//	error      {"call": "remote.status", "errorCode": 31, "error": "..."}
//
// The response repeats the name, which distinguishes it from that of a broker that has ignored the request.
//
// # Compatibility
//
// A broker rejects a call or a request field that it does not know. A new request field must therefore be omitted when
// it is zero, so that older brokers reject only the requests that use it. Clients ignore unknown response fields.
package adminapi
