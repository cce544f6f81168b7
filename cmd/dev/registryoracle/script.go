package main

import (
	"encoding/json"
	"slices"
	"strings"
)

const mediaType = "application/vnd.schemaregistry.v1+json"

// step is one request. In its path, {NAME} stands for the id that the step NAME received.
type step struct {
	name, method, path, body string
	contentType, accept      string
}

func get(name, path string) step { return step{name: name, method: "GET", path: path} }
func del(name, path string) step { return step{name: name, method: "DELETE", path: path} }
func put(name, path, body string) step {
	return step{name: name, method: "PUT", path: path, body: body}
}
func post(name, path, body string) step {
	return step{name: name, method: "POST", path: path, body: body}
}

// format has the schemas with which the same requests are made for each type.
type format struct {
	name, schemaType string
	// second is fully compatible with first, and incompatible is compatible with it in no direction.
	first, second, incompatible, invalid string
	// referrer refers to first by the name reference.
	referrer, reference string
}

func formats() []format {
	const record = `{"type":"record","name":"Order","fields":[`
	const message = "syntax = \"proto3\";\npackage shop;\n\nmessage Order {\n"
	const object = `{"type":"object","additionalProperties":false,"properties":{"id":`
	return []format{{
		name: "avro", schemaType: "AVRO",
		first:        record + `{"name":"id","type":"int"}]}`,
		second:       record + `{"name":"id","type":"int"},{"name":"note","type":["null","string"],"default":null}]}`,
		incompatible: record + `{"name":"id","type":"string"}]}`,
		invalid:      record + `{"name":"id","type":"integer"}]}`,
		referrer:     `{"type":"record","name":"Cart","fields":[{"name":"order","type":"Order"}]}`, reference: "Order",
	}, {
		name: "protobuf", schemaType: "PROTOBUF",
		first:        message + "  int32 id = 1;\n}\n",
		second:       message + "  int32 id = 1;\n  string note = 2;\n}\n",
		incompatible: message + "  string id = 1;\n}\n",
		invalid:      message + "  int32 id = ;\n}\n",
		referrer:     "syntax = \"proto3\";\npackage shop;\n\nimport \"order.proto\";\n\nmessage Cart {\n  Order order = 1;\n}\n", reference: "order.proto",
	}, {
		name: "json", schemaType: "JSON",
		first:        object + `{"type":"integer"}}}`,
		second:       object + `{"type":"integer","description":"the number"}}}`,
		incompatible: object + `{"type":"string"}}}`,
		invalid:      object + `{"type":"int"}}}`,
		referrer:     `{"type":"object","properties":{"order":{"$ref":"order.json"}}}`, reference: "order.json",
	}}
}

// body returns a registration. If a subject is given, the schema refers to its first version.
func (f format) body(text string, subject ...string) string {
	body := map[string]any{"schemaType": f.schemaType, "schema": text}
	for _, s := range subject {
		body["references"] = []any{map[string]any{"name": f.reference, "subject": s, "version": 1}}
	}
	encoded, _ := json.Marshal(body) // strings and numbers cannot fail
	return string(encoded)
}

func script() []step {
	steps := emptySteps()
	for _, f := range formats() {
		// In the steps of a format, @ stands for its name, which is also its subject.
		for _, s := range slices.Concat(f.versionSteps(), f.levelSteps(), f.referenceSteps(), f.deletionSteps()) {
			s.name, s.path = f.name+"/"+s.name, strings.ReplaceAll(s.path, "@", f.name)
			steps = append(steps, s)
		}
	}
	return slices.Concat(steps, settingSteps(), requestSteps(), ruleSteps(), extensionSteps())
}

func (f format) versionSteps() []step {
	return []step{
		post("first", "/subjects/@/versions", f.body(f.first)),
		post("again", "/subjects/@/versions", f.body(f.first)),
		post("spaces", "/subjects/@/versions", f.body("\n  "+f.first+"\n")),
		post("normalized", "/subjects/@/versions?normalize=true", f.body(f.first)),
		post("other-subject", "/subjects/@-copy/versions", f.body(f.first)),
		post("lookup-missing", "/subjects/@", f.body(f.second)),
		post("check", "/compatibility/subjects/@/versions/latest", f.body(f.second)),
		post("check-incompatible", "/compatibility/subjects/@/versions/1", f.body(f.incompatible)),
		post("check-invalid", "/compatibility/subjects/@/versions/1", f.body(f.invalid)),
		post("check-no-version", "/compatibility/subjects/@/versions/9", f.body(f.second)),
		post("second", "/subjects/@/versions", f.body(f.second)),
		post("incompatible", "/subjects/@/versions", f.body(f.incompatible)),
		post("invalid", "/subjects/@/versions", f.body(f.invalid)),
		post("lookup", "/subjects/@", f.body(f.first)),
		post("lookup-invalid", "/subjects/@", f.body(f.invalid)),
		get("versions", "/subjects/@/versions"),
		get("version", "/subjects/@/versions/1"),
		get("latest", "/subjects/@/versions/latest"),
		get("minus-one", "/subjects/@/versions/-1"),
		get("no-version", "/subjects/@/versions/9"),
		get("text", "/subjects/@/versions/1/schema"),
		get("id", "/schemas/ids/{@/first}"),
		get("id-subjects", "/schemas/ids/{@/first}?includeSubjects=true"),
		get("id-versions", "/schemas/ids/{@/first}/versions"),
		get("schemas", "/schemas"),
		get("schemas-latest", "/schemas?latestOnly=true"),
		get("subjects", "/subjects"),
	}
}

func (f format) levelSteps() (steps []step) {
	for _, level := range []string{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"} {
		steps = append(steps,
			put(level, "/config/@", `{"compatibility":"`+level+`"}`),
			post(level+"-compatible", "/compatibility/subjects/@/versions/latest", f.body(f.first)),
			post(level+"-incompatible", "/compatibility/subjects/@/versions/latest", f.body(f.incompatible)))
	}
	return steps
}

func (f format) referenceSteps() []step {
	return []step{
		post("no-reference", "/subjects/@-cart/versions", f.body(f.referrer, "missing")),
		post("referrer", "/subjects/@-cart/versions", f.body(f.referrer, f.name)),
		get("referrer-version", "/subjects/@-cart/versions/1"),
		post("referrer-lookup", "/subjects/@-cart", f.body(f.referrer, f.name)),
		get("referencedby", "/subjects/@/versions/1/referencedby"),
		get("unreferenced", "/subjects/@/versions/2/referencedby"),
		del("delete-no-version", "/subjects/@-cart/versions/2"),
		del("delete-referrer", "/subjects/@-cart"),
		del("purge-referrer", "/subjects/@-cart?permanent=true"),
	}
}

func (f format) deletionSteps() []step {
	return []step{
		del("purge-version-early", "/subjects/@/versions/2?permanent=true"),
		del("delete-version", "/subjects/@/versions/2"),
		del("delete-version-again", "/subjects/@/versions/2"),
		get("deleted-version", "/subjects/@/versions/2"),
		get("deleted-version-shown", "/subjects/@/versions/2?deleted=true"),
		get("deleted-versions", "/subjects/@/versions?deleted=true"),
		get("deleted-id", "/schemas/ids/{@/second}"),
		post("deleted-lookup", "/subjects/@", f.body(f.second)),
		post("deleted-lookup-shown", "/subjects/@?deleted=true", f.body(f.second)),
		post("register-deleted", "/subjects/@/versions", f.body(f.second)),
		del("purge-version", "/subjects/@/versions/2?permanent=true"),
		get("remaining-versions", "/subjects/@/versions"),
		del("purge-early", "/subjects/@?permanent=true"),
		del("delete", "/subjects/@"),
		del("delete-again", "/subjects/@"),
		get("deleted-subject", "/subjects/@/versions"),
		get("deleted-subjects", "/subjects?deleted=true"),
		del("purge", "/subjects/@?permanent=true"),
		get("purged-id", "/schemas/ids/{@/second}"),
		del("delete-copy", "/subjects/@-copy/versions/latest"),
		del("purge-copy", "/subjects/@-copy?permanent=true"),
	}
}
