package openapi

import (
	"net/http"
	"strings"
)

func registry() api {
	a := api{
		tag: "registry", description: "Confluent's Schema Registry API.",
		mediaType: "application/vnd.schemaregistry.v1+json", schemas: registrySchemas(),
		operations: []operation{
			{pattern: "GET /contexts", id: "listContexts", summary: "List the contexts", parameters: "contextPrefix offset limit", response: list(text())},
			{pattern: "GET /contexts/{context}/contexts", id: "listContextsInContext", summary: "List the contexts",
				parameters: "contextPrefix offset limit", response: list(text())},
			{pattern: "DELETE /contexts/{context}", id: "deleteContext", summary: "Delete an empty context"},
			{pattern: "GET /millrace/schemas/check", id: "checkRegistry", summary: "Check the stored schemas",
				response: object(node{
					"schemas": integer(), "problems": list(object(node{"kind": text(), "message": text(), "repairable": boolean()})),
					"subjectsWithoutTopic": list(object(node{"subject": text(), "referenced": boolean()})),
				})},
			{pattern: "POST /millrace/schemas/repair", id: "repairRegistry", summary: "Repair what the check has found", parameters: "highestId",
				response: object(node{"tombstones": integer(), "highestId": integer()})},
			{pattern: "POST /millrace/schemas/reserve", id: "reserveSchemaIds", summary: "Reserve the ids of a context", parameters: "subject highestId"},
			{pattern: "POST /millrace/schemas/dry-run/version", id: "checkImportedVersion", summary: "Check whether a version can be imported",
				parameters: "subject reuseDeletedId", body: ref("SchemaRequest")},
			{pattern: "POST /millrace/schemas/dry-run/config", id: "checkImportedConfig", summary: "Check whether a config can be imported",
				parameters: "subject", body: ref("RegistryConfig")},
		},
		parameters: map[string]node{
			"offset":          query(integer(), "The number of results to skip."),
			"limit":           query(integer(), "The most results."),
			"subject":         query(text(), "Selects the context of the id."),
			"subjectPrefix":   query(text(), "Only subjects that begin with it."),
			"deleted":         query(boolean(), "Include soft-deleted versions."),
			"deletedOnly":     query(boolean(), "Only what is soft-deleted."),
			"latestOnly":      query(boolean(), "Only the latest version of each subject."),
			"format":          query(text(), "Another form of the text, such as resolved or serialized."),
			"fetchMaxId":      query(boolean(), "Add the context's highest id."),
			"includeSubjects": query(boolean(), "Add the subjects that use the schema."),
			"normalize":       query(boolean(), "Normalize the schema first."),
			"permanent":       query(boolean(), "Permanently delete what is soft-deleted."),
			"verbose":         query(boolean(), "Give the rule, the path and the remedy."),
			"defaultToGlobal": query(boolean(), "Return the inherited setting."),
			"force":           query(boolean(), "Enter the mode IMPORT although schemas exist."),
			"key":             query(list(text()), "Names of metadata properties."),
			"value":           query(list(text()), "Their values."),
			"highestId":       query(integer(), "New ids continue above it."),
			"contextPrefix":   query(text(), "Only contexts that begin with it."),
			"referenceFormat": query(text(), "qualified adds the context to the subjects of references."),
			"aliases":         query(boolean(), "Also match the prefix against aliases, and list them."),
			"ruleType":        query(text(), "Only schemas with a rule of this type."),
			"reuseDeletedId":  query(boolean(), "Let an import take the id of another, permanently deleted schema."),
			"recursive":       query(boolean(), "Also delete the modes of the context's subjects."),

			"deletedAsNegative": query(boolean(), "List soft-deleted versions as negative numbers."),
		},
	}
	for _, o := range append(schemaOperations(), settingOperations()...) {
		below := o
		below.pattern, below.id = strings.Replace(o.pattern, " /", " /contexts/{context}/", 1), o.id+"InContext"
		a.operations = append(a.operations, o, below)
	}
	return a
}

func schemaOperations() []operation {
	const subject, version = "/subjects/{subject}", "/subjects/{subject}/versions/{version}"
	schema, request := ref("Schema"), ref("SchemaRequest")
	verdict := object(node{"is_compatible": boolean(), "messages": list(text())}, "is_compatible")
	return []operation{
		{pattern: "GET /schemas", id: "listSchemas", summary: "List schemas", parameters: "subjectPrefix deleted latestOnly aliases ruleType offset limit", response: list(schema)},
		{pattern: "GET /schemas/types", id: "listSchemaTypes", summary: "List the formats", response: list(text())},
		{pattern: "GET /schemas/ids/{id}", id: "getSchema", summary: "Get a schema by id", parameters: "subject format referenceFormat fetchMaxId includeSubjects", response: schema},
		{pattern: "GET /schemas/ids/{id}/schema", id: "getSchemaText", summary: "Get only the text of a schema", parameters: "subject format", response: anyJSON()},
		{pattern: "GET /schemas/ids/{id}/subjects", id: "listSchemaSubjects", summary: "List the subjects that use a schema", parameters: "subject deleted offset limit", response: list(text())},
		{pattern: "GET /schemas/ids/{id}/versions", id: "listSchemaVersions", summary: "List the versions that use a schema", parameters: "subject deleted offset limit",
			response: list(object(node{"subject": text(), "version": integer()}))},
		{pattern: "GET /schemas/guids/{guid}", id: "getSchemaByGuid", summary: "Get a schema by GUID", parameters: "subject format referenceFormat", response: schema},
		{pattern: "GET /schemas/guids/{guid}/ids", id: "listGuidIds", summary: "List the ids of a GUID", response: list(object(node{"context": text(), "id": integer()}))},
		{pattern: "GET /subjects", id: "listSubjects", summary: "List subjects", parameters: "subjectPrefix deleted deletedOnly offset limit", response: list(text())},
		{pattern: "POST " + subject, id: "lookUpSchema", summary: "Find a schema in a subject", parameters: "normalize deleted format", body: request, response: schema},
		{pattern: "DELETE " + subject, id: "deleteSubject", summary: "Delete a subject", parameters: "permanent", response: list(integer())},
		{pattern: "GET " + subject + "/metadata", id: "getVersionByMetadata", summary: "Get the latest version with metadata properties", parameters: "key value deleted format", response: schema},
		{pattern: "GET " + subject + "/versions", id: "listVersions", summary: "List a subject's versions", parameters: "deleted deletedOnly deletedAsNegative offset limit", response: list(integer())},
		{pattern: "POST " + subject + "/versions", id: "registerSchema", summary: "Register a schema", parameters: "reuseDeletedId normalize", body: request, response: schema},
		{pattern: "GET " + version, id: "getVersion", summary: "Get a version, or latest", parameters: "deleted format referenceFormat", response: schema},
		{pattern: "DELETE " + version, id: "deleteVersion", summary: "Delete a version", parameters: "permanent", response: integer()},
		{pattern: "GET " + version + "/schema", id: "getVersionText", summary: "Get only the text of a version", parameters: "deleted format", response: anyJSON()},
		{pattern: "GET " + version + "/referencedby", id: "listReferrers", summary: "List the ids that refer to a version", parameters: "deleted offset limit", response: list(integer())},
		{pattern: "POST /compatibility" + subject + "/versions", id: "checkSubject", summary: "Check a schema as a registration would", parameters: "normalize verbose", body: request, response: verdict},
		{pattern: "POST /compatibility" + version, id: "checkVersion", summary: "Check a schema against a version", parameters: "normalize verbose", body: request, response: verdict},
		{pattern: "GET /associations/{rest}", id: "getAssociations", summary: "Not supported: serializers use the topic's name after this 404", status: http.StatusNotFound, response: ref("Error")},
		{pattern: "GET /v1/metadata/id", id: "getClusterId", summary: "Get the cluster id",
			response: object(node{"id": text(), "scope": object(node{"path": list(text()), "clusters": mapOf(text())})})},
		{pattern: "GET /v1/metadata/version", id: "getServerVersion", summary: "Get the server's version", response: object(node{"version": text()})},
	}
}

func settingOperations() (all []operation) {
	for _, s := range []struct{ path, name, putParameters, deleteParameters string }{{"config", "Config", "", ""}, {"mode", "Mode", "force", "recursive"}} {
		for _, scope := range []struct{ path, name, owner, getParameters string }{{"", "Global", "the default", ""}, {"/{subject}", "Subject", "a subject's", "defaultToGlobal"}} {
			path, id, what, body := " /"+s.path+scope.path, scope.name+s.name, scope.owner+" "+s.path, ref("Registry"+s.name)
			all = append(all,
				operation{pattern: "GET" + path, id: "get" + id, summary: "Get " + what, parameters: scope.getParameters, response: body},
				operation{pattern: "PUT" + path, id: "set" + id, summary: "Set " + what, parameters: s.putParameters, body: body, response: body},
				operation{pattern: "DELETE" + path, id: "delete" + id, summary: "Delete " + what, parameters: s.deleteParameters, response: body})
		}
	}
	return all
}

func registrySchemas() node {
	document, format := mapOf(anyJSON()), enum("AVRO", "PROTOBUF", "JSON")
	references := list(object(node{"name": text(), "subject": text(), "version": integer()}))
	level := enum("NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE")
	return node{
		"SchemaRequest": object(node{"schema": text(), "schemaType": format, "references": references, "metadata": document, "ruleSet": document,
			"guid": text(), "id": integer(), "version": integer()}),
		"Schema": object(node{"subject": text(), "version": integer(), "id": integer(), "guid": text(), "schema": text(), "schemaType": format, "references": references,
			"metadata": document, "ruleSet": document, "deleted": boolean(), "subjects": list(text()), "maxId": integer(), "ts": long(), "aliases": list(text()),
			"mixedIndexes": boolean()}),
		"RegistryConfig": about(object(node{"compatibility": level, "compatibilityLevel": level, "compatibilityGroup": text(), "alias": text(), "normalize": boolean(),
			"compatibilityPolicy": enum("STRICT", "LENIENT"), "validateFields": boolean(), "validateNewSchemas": boolean(),
			"defaultMetadata": document, "overrideMetadata": document, "defaultRuleSet": document, "overrideRuleSet": document}), "GET has compatibilityLevel, and PUT compatibility."),
		"RegistryMode": object(node{"mode": enum("READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT")}),
	}
}
