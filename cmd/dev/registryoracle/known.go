package main

import (
	"slices"
	"strings"
)

// eachFormat returns the names of steps in all three formats.
func eachFormat(names string) []string { return of("avro protobuf json", names) }

func of(formats, names string) (steps []string) {
	for format := range strings.FieldsSeq(formats) {
		for name := range strings.FieldsSeq(names) {
			steps = append(steps, format+"/"+name)
		}
	}
	return steps
}

// mayBeAbsent reports whether a known difference depends on chance in a step. Karapace keeps Avro's messages in a set, whose order
// changes with each of its starts, and is sometimes Millrace's.
func (k known) mayBeAbsent(step string) bool {
	return slices.Contains(k.fields, "body.messages") && strings.HasPrefix(step, "avro/FULL")
}

func knownDifferences() []known {
	return slices.Concat(differencesOfText(), differencesOfBehavior(), differencesOfRules())
}

func differencesOfText() []known {
	names := strings.Fields
	return []known{{
		"The members of an Avro or JSON schema are in another order.",
		"Karapace sorts them. Millrace returns the text that Confluent's serializers print and compare.",
		[]string{layout}, nil,
	}, {
		"An Avro primitive is returned in its short form.",
		"That is Apache Avro's canonical text.",
		names("body.schema"), names("avro-primitive-text"),
	}, {
		"A serialized Protobuf schema has a file name and JSON names.",
		"`protoc` writes them too; the types are the same.",
		names("body.schema"), names("proto-serialized"),
	}, {
		"Messages about invalid and incompatible schemas have other words.",
		"Millrace names the place and the remedy. Karapace quotes Python's exceptions. The status is equal.",
		names("body.message"), slices.Concat(eachFormat("check-invalid invalid lookup-invalid incompatible no-reference"), names("other-type bad-subject-level")),
	}, {
		"The `messages` of a check have other words for Protobuf and JSON Schema, and list the backward direction first.",
		"The same. `is_compatible` is equal.",
		names("body.messages"), slices.Concat(eachFormat("FULL-incompatible FULL_TRANSITIVE-incompatible"), of("protobuf json",
			"check-incompatible BACKWARD-incompatible BACKWARD_TRANSITIVE-incompatible FORWARD-incompatible FORWARD_TRANSITIVE-incompatible")),
	}, {
		"The refusal to delete a referenced schema also names the versions that refer to it.",
		"They must be deleted first. The status, the code and the first sentence are equal.",
		names("body.message"), names("delete-referenced-version delete-referenced-subject"),
	}, {
		"The `message` about a missing or mistyped field is a string, not a list.",
		"Clients decode it as a string.",
		names("body.message"), names("no-schema schema-number unknown-type"),
	}, {
		"Errors 404, 405, 406 and 415 have an `error_code` on the registry's paths.",
		"As in Confluent's API.",
		names("body content-type"), names("accept-html send-html wrong-method no-guid no-guid-ids associations"),
	}, {
		"`/` has the registry's media type, and an unknown path gets a 404 in plain text.",
		"The `--http` address also serves other APIs.",
		names("body content-type"), names("root no-route"),
	}, {
		"`/schemas/types` has another order.",
		"It is that of Confluent's reference.",
		names("body.1 body.2"), names("types"),
	}, {
		"`/schemas` omits `schemaType` for Avro, and empty `references`.",
		"As in all other responses of both.",
		names("body.0.references body.1.references body.2.references body.0.schemaType body.1.schemaType body.2.schemaType"), eachFormat("schemas schemas-latest"),
	}, {
		"A lookup returns `references`, and a soft-deleted version has `deleted`.",
		"Clients need the references to parse the schema, and an import needs `deleted`.",
		names("body.references body.deleted"), slices.Concat(of("avro protobuf", "referrer-lookup"), eachFormat("deleted-version-shown deleted-lookup-shown")),
	}, {
		"`DELETE /config/SUBJECT` also returns the old config.",
		"Confluent's clients read it.",
		names("body.compatibilityLevel"), names("delete-subject-config"),
	}}
}

func differencesOfBehavior() []known {
	names := strings.Fields
	return []known{{
		"A schema is compatible with `latest` of a subject without versions; Karapace responds 404.",
		"As in Confluent's registry: build pipelines check before the first registration.",
		[]string{"status 200/404"}, names("no-subject-check"),
	}, {
		"A permanently deleted id gets 40403, and so do the versions of an unknown id; Karapace responds 200.",
		"As in Confluent's API.",
		[]string{"status 404/200"}, append(eachFormat("purged-id"), "no-id-versions"),
	}, {
		"The config of an unknown subject gets 40408, not 40401.",
		"A subject can have a config before it has versions.",
		names("body.error_code body.message"), names("no-subject-config"),
	}, {
		"An incompatible schema has the `error_code` 40901, not 409.",
		"As in Confluent's registry. The status is 409 in both.",
		names("body.error_code"), append(eachFormat("incompatible"), "other-type"),
	}, {
		"A body that is not JSON gets 400, not 422.",
		"422 is for well-formed requests.",
		[]string{"status 400/422"}, names("not-json"),
	}, {
		"`.../versions/N/schema` returns a Protobuf schema.",
		"Karapace fails with 500.",
		[]string{"status 200/500"}, names("protobuf/text"),
	}, {
		"A JSON Schema can have references.",
		"Karapace refuses them.",
		[]string{"status 200/422", "status 200/404", "body"},
		of("json", "no-reference referrer referrer-version referrer-lookup referencedby delete-no-version delete-referrer purge-referrer"),
	}, {
		"`subjectPrefix` filters subjects.",
		"Karapace ignores it.",
		names("body"), names("subject-prefix"),
	}, {
		"Contexts, changing modes, `DELETE /config`, the text and subjects of an id, checks against all versions, lookups by metadata and `/v1/metadata` work.",
		"Karapace lacks these parts of Confluent's API.",
		[]string{"status 200/404", "status 204/404", "status 200/405"},
		names("id-text id-subjects check-all by-metadata set-mode set-subject-mode delete-subject-mode delete-config contexts context-subjects delete-context cluster-id server-version"),
	}}
}

func differencesOfRules() []known {
	names := strings.Fields
	return []known{{
		"A new Avro schema with an invalid default or field name is refused.",
		"Apache Avro's Java library refuses it, and a reader cannot use such a default. Stored ones keep working, and can evolve.",
		[]string{"status 422/200"}, names("avro-bad-default avro-dash"),
	}, {
		"Protobuf's field number 0, and one value name in two enums of a scope, are refused.",
		"`protoc` refuses them, so no client could use the schema.",
		[]string{"status 422/200"}, names("proto-zero proto-enums"),
	}, {
		"A changed Protobuf package is incompatible, and a field name under a new number is compatible.",
		"As in Confluent's registry. The package is part of a message's name, and the wire format has no field names.",
		names("body.is_compatible body.messages"), names("proto-package proto-number"),
	}}
}
