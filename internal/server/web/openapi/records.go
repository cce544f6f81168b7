package openapi

import "millrace/internal/format/serde"

func records() api {
	const lines, bytes = "application/x-ndjson", "application/octet-stream"
	binary, etag := node{"type": "string", "format": "binary"}, responseHeader("The next offset in one partition, for If-Match.")
	data := about(anyJSON(), `A string is text, {"base64":…} is binary, null is null, and other JSON is itself.`)
	id := query(text(), "The id of an event of a group.")
	id["required"] = true
	formats := append(serde.FormatNames(), "text", "base64")
	// Generated clients cannot read NDJSON, and many send only the parameters that are required.
	array := query(node{"type": "boolean", "default": true},
		"true for a JSON array. If it is false or left out, the response is NDJSON or server-sent events.")
	array["required"] = true
	return api{
		tag: "records", description: "Produce and consume with plain HTTP.", mediaType: jsonType,
		operations: []operation{
			{pattern: "POST /t/{topic}", id: "produce", summary: "Produce a value, or a record for each line of NDJSON. Kafka-Header-NAME adds a record header",
				parameters: "key partition tombstone schema key_schema message If-Match", optionalBody: true,
				body:     content(node{bytes: binary, lines: ref("Record")}),
				response: content(node{jsonType: ref("Written"), lines: node{"oneOf": []node{ref("Written"), ref("Error")}}}),
				headers: node{"ETag": etag, "Failed-Records": responseHeader("For NDJSON. It is a trailer if the response " +
					"began before the body ended. " +
					"If a record fails after the status 200, the response is aborted after its last line.")}},
			{pattern: "GET /t/{topic}", id: "consume", summary: "Read a page, or server-sent events",
				parameters: "from partition max wait raw key_format format array isolation group Last-Event-ID",
				response: content(node{jsonType: list(ref("Record")), lines: ref("Record"),
					"text/event-stream": text()}),
				headers: node{"ETag": etag, "Next": responseHeader("The position after the page, for from."),
					"Deleted-Records": responseHeader("The offsets after from that were deleted, such as 0:10-59.")}},
			{pattern: "GET /t/{topic}/{partition}/{offset}", id: "getRecord", summary: "Read one record, or its value as it is", parameters: "raw key_format format isolation",
				response: content(node{jsonType: ref("Record"), bytes: binary})},
			{pattern: "POST /t/{topic}/done", id: "commitEvent", summary: "Commit up to an event of a group; 409 after a rebalance", parameters: "id",
				response: object(node{"group": text(), "committed": text()})},
		},
		parameters: map[string]node{
			"key":           query(text(), "The record's key."),
			"partition":     query(integer(), "The only partition to write or read."),
			"tombstone":     query(boolean(), "The value is null."),
			"schema":        query(text(), "latest or a schema id: encodes the value from JSON."),
			"key_schema":    query(text(), "latest or a schema id: encodes the key from JSON."),
			"message":       query(text(), "The value's Protobuf message."),
			"from":          query(text(), "earliest (the default), latest, a position such as 0:17,1:4, or a time such as 2026-01-31T12:00:00Z or -15m."),
			"max":           query(integer(), "The most records; 100 for a page by default."),
			"wait":          query(text(), "How long an empty page waits for a record, such as 30s."),
			"raw":           query(boolean(), "Do not decode by schema id."),
			"key_format":    query(enum(formats...), "Decodes keys in this format."),
			"format":        query(enum(formats...), "Decodes values in this format."),
			"isolation":     query(enum("read_committed", "read_uncommitted"), "The default is read_committed."),
			"group":         query(text(), "The stream is a member of this consumer group."),
			"array":         array,
			"id":            id,
			"If-Match":      header("The partition's expected next offset; 412 if it is another."),
			"Last-Event-ID": header("The position at which a stream without a group resumes."),
		},
		schemas: node{
			"Written": object(node{"partition": integer(), "offset": long()}, "partition", "offset"),
			"Record": object(node{"partition": integer(), "offset": long(), "timestamp": about(long(), "Milliseconds since 1970."), "key": data, "value": data,
				"key_context": text(), "context": text(), "key_message": text(), "message": text(), "key_bytes": text(),
				"key_format": text(), "format": text(), "key_error": text(), "error": about(text(), "Why the value is not in the requested format."),
				"bytes":         about(text(), "The value in base64, if its JSON does not restore it."),
				"key_violation": text(), "violation": about(text(), "How the value breaks its JSON Schema."),
				"key_named_branches": boolean(),
				"named_branches":     about(boolean(), "The value names the branch of an Avro union wherever that is needed."),
				"key_schema":         integer(), "schema": integer(), "headers": about(mapOf(anyJSON()), "A repeated name has an array.")}, "value"),
		},
	}
}
