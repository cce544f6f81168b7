package main

const plainString = `{"schema":"\"string\""}`

func emptySteps() []step {
	return []step{
		get("root", "/"),
		get("types", "/schemas/types"),
		get("no-subjects", "/subjects"),
		get("no-schemas", "/schemas"),
		get("no-id", "/schemas/ids/999"),
		get("no-id-versions", "/schemas/ids/999/versions"),
		get("word-id", "/schemas/ids/one"),
		get("no-subject", "/subjects/missing/versions"),
		get("no-subject-version", "/subjects/missing/versions/1"),
		get("no-subject-text", "/subjects/missing/versions/1/schema"),
		get("no-subject-referencedby", "/subjects/missing/versions/1/referencedby"),
		post("no-subject-lookup", "/subjects/missing", plainString),
		post("no-subject-check", "/compatibility/subjects/missing/versions/latest", plainString),
		del("no-subject-delete", "/subjects/missing"),
		del("no-subject-delete-version", "/subjects/missing/versions/1"),
		get("no-route", "/missing"),
	}
}

func settingSteps() []step {
	return []step{
		post("string", "/subjects/s/versions", plainString),
		get("config", "/config"),
		put("set-config", "/config", `{"compatibility":"FULL"}`),
		get("changed-config", "/config"),
		put("bad-level", "/config", `{"compatibility":"SOME"}`),
		get("no-config", "/config/s"),
		get("inherited-config", "/config/s?defaultToGlobal=true"),
		get("no-subject-config", "/config/missing"),
		put("set-subject-config", "/config/s", `{"compatibility":"NONE"}`),
		put("bad-subject-level", "/config/s", `{"compatibility":"SOME"}`),
		get("subject-config", "/config/s"),
		del("delete-subject-config", "/config/s"),
		get("deleted-config", "/config/s"),
		put("reset-config", "/config", `{"compatibility":"BACKWARD"}`),
		get("mode", "/mode"),
		get("subject-mode", "/mode/s"),
		get("no-subject-mode", "/mode/missing"),
	}
}

func requestSteps() []step {
	return []step{
		get("version-zero", "/subjects/s/versions/0"),
		get("version-word", "/subjects/s/versions/first"),
		post("no-schema", "/subjects/s/versions", `{}`),
		post("empty-schema", "/subjects/s/versions", `{"schema":""}`),
		post("schema-number", "/subjects/s/versions", `{"schema":1}`),
		post("unknown-type", "/subjects/s/versions", `{"schema":"{}","schemaType":"XML"}`),
		post("not-json", "/subjects/s/versions", `{"schema"`),
		post("unknown-field", "/subjects/s/versions", `{"schema":"\"string\"","note":1}`),
		post("null-fields", "/subjects/s/versions", `{"schema":"\"string\"","references":null,"metadata":null,"ruleSet":null}`),
		post("other-type", "/subjects/s/versions", `{"schema":"{}","schemaType":"JSON"}`),
		post("slash", "/subjects/t%2Fu/versions", plainString),
		get("slash-version", "/subjects/t%2Fu/versions/1"),
		post("early-name", "/subjects/a/versions", plainString),
		get("subject-order", "/subjects"),
		get("use-order", "/schemas/ids/{string}/versions"),
		{name: "accept-json", method: "GET", path: "/config", accept: "application/json"},
		{name: "accept-any", method: "GET", path: "/config", accept: "*/*"},
		{name: "accept-html", method: "GET", path: "/config", accept: "text/html"},
		{name: "send-json", method: "POST", path: "/subjects/s/versions", body: plainString, contentType: "application/json"},
		{name: "send-html", method: "POST", path: "/subjects/s/versions", body: plainString, contentType: "text/html"},
		put("wrong-method", "/subjects", `{}`),
	}
}

// ruleSteps are schemas and changes on which the rules of registries are known to vary.
func ruleSteps() []step {
	avro, protobuf := formats()[0], formats()[1]
	proto := func(text string) string { return protobuf.body(`syntax = "proto3"; ` + text) }
	return []step{
		post("avro-primitive", "/subjects/primitive/versions", avro.body(`{"type":"long"}`)),
		get("avro-primitive-text", "/subjects/primitive/versions/1"),
		post("avro-bad-default", "/subjects/default/versions", avro.body(`{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":"x"}]}`)),
		post("avro-dash", "/subjects/dash/versions", avro.body(`{"type":"record","name":"R","fields":[{"name":"a-b","type":"int"}]}`)),
		post("proto", "/subjects/p/versions", proto(`package a; message M { int32 x = 1; }`)),
		post("proto-package", "/compatibility/subjects/p/versions/1", proto(`package b; message M { int32 x = 1; }`)),
		post("proto-number", "/compatibility/subjects/p/versions/1", proto(`package a; message M { int32 x = 2; }`)),
		post("proto-zero", "/subjects/zero/versions", proto(`message M { int32 x = 0; }`)),
		post("proto-enums", "/subjects/enums/versions", proto(`enum A { X = 0; } enum B { X = 0; }`)),
		post("proto-builtin", "/subjects/builtin/versions", proto(`import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp t = 1; }`)),
		get("proto-builtin-text", "/subjects/builtin/versions/1"),
		get("proto-serialized", "/schemas/ids/{proto}?format=serialized"),
		post("referenced", "/subjects/order/versions", protobuf.body(protobuf.first)),
		post("referrer", "/subjects/cart/versions", protobuf.body(protobuf.referrer, "order")),
		del("delete-referenced-version", "/subjects/order/versions/1"),
		del("delete-referenced-subject", "/subjects/order"),
	}
}

// extensionSteps are the rest of Confluent's API.
func extensionSteps() []step {
	return []step{
		get("id-text", "/schemas/ids/{string}/schema"),
		get("id-subjects", "/schemas/ids/{string}/subjects"),
		get("max-id", "/schemas/ids/{string}?fetchMaxId=true"),
		get("no-guid", "/schemas/guids/00000000-0000-0000-0000-000000000001"),
		get("no-guid-ids", "/schemas/guids/00000000-0000-0000-0000-000000000001/ids"),
		get("subject-prefix", "/subjects?subjectPrefix=t"),
		post("check-all", "/compatibility/subjects/s/versions", plainString),
		post("metadata", "/subjects/m/versions", `{"schema":"\"int\"","metadata":{"properties":{"owner":"shop"}}}`),
		get("by-metadata", "/subjects/m/metadata?key=owner&value=shop"),
		put("set-mode", "/mode", `{"mode":"READWRITE"}`),
		put("set-subject-mode", "/mode/s", `{"mode":"READONLY"}`),
		del("delete-subject-mode", "/mode/s"),
		del("delete-config", "/config"),
		get("contexts", "/contexts"),
		get("context-subjects", "/contexts/.x/subjects"),
		del("delete-context", "/contexts/.x"),
		get("cluster-id", "/v1/metadata/id"),
		get("server-version", "/v1/metadata/version"),
		get("associations", "/associations/resources/-/orders"),
	}
}
