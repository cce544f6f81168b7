package openapi

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"millrace/internal/base/release"
	"millrace/internal/server/web/endpoint"
)

// Path is where the description is served.
const Path = "/openapi.json"

const jsonType = "application/json"

// New returns the route of the description.
func New() endpoint.Group {
	text := sync.OnceValue(func() []byte {
		b, _ := json.Marshal(document()) // maps, slices and scalars always marshal
		return b
	})
	serve := func(w http.ResponseWriter, _ *http.Request, _ endpoint.User) {
		w.Header().Set("Content-Type", jsonType)
		_, _ = w.Write(text()) // it fails only if the client has left
	}
	return endpoint.Group{Name: "openapi", Routes: []endpoint.Route{{Pattern: "GET " + Path, Handler: serve}}}
}

// node is an object of the document.
type node = map[string]any

// api is the description of one group of routes.
type api struct {
	tag, description, mediaType string
	operations                  []operation
	schemas                     node
	// parameters has the query and header parameters by name.
	parameters map[string]node
}

type operation struct {
	// pattern is a method and a path.
	pattern, id, summary string
	// parameters are keys of api.parameters, separated by spaces.
	parameters string
	// body and response are schemas for the API's media type, or results of content. Without a response the status is 204.
	body, response node
	optionalBody   bool
	status         int
	// headers are those of the response.
	headers node
}

func document() node {
	paths := map[string]node{}
	schemas := node{"Error": object(node{
		"error_code": integer(), "message": text(), "detail": text(), "record": integer(), "next_offset": long(),
		"finished": about(boolean(), "For a stale receipt: whether its job is finished. Absent if that is unknown."),
		"accepted": about(boolean(), "A receive has failed after its accept succeeded."),
		"results":  about(list(ref("Outcome")), "For an array of receipts: the outcome of each."),
	}, "error_code", "message")}
	var tags []node
	for _, a := range []api{withQueues(records()), registry(), restV2(), restV3()} {
		tags = append(tags, node{"name": a.tag, "description": a.description})
		maps.Copy(schemas, a.schemas)
		for _, o := range a.operations {
			method, path, _ := strings.Cut(o.pattern, " ")
			if paths[path] == nil {
				paths[path] = node{}
			}
			paths[path][strings.ToLower(method)] = a.describe(o, path)
		}
	}
	return node{
		"openapi": "3.0.3",
		"info":    node{"title": "Millrace", "version": release.Version, "description": "Records, the Schema Registry and the REST proxy. The --http address serves all of them."},
		"servers": []node{{"url": "."}}, // relative to the document, so it holds below a path prefix
		"tags":    tags, "paths": paths,
		"security": []node{{}, {"basic": []string{}}, {"bearer": []string{}}},
		"components": node{"schemas": schemas, "securitySchemes": node{
			"basic": node{"type": "http", "scheme": "basic"}, "bearer": node{"type": "http", "scheme": "bearer", "bearerFormat": "JWT"},
		}},
	}
}

func (a api) describe(o operation, path string) node {
	parameters := []node{}
	for segment := range strings.SplitSeq(path, "/") {
		if name := strings.Trim(segment, "{}"); name != segment {
			parameters = append(parameters, node{"name": name, "in": "path", "required": true, "schema": pathSchema(name)})
		}
	}
	for name := range strings.FieldsSeq(o.parameters) {
		p := node{"name": name}
		maps.Copy(p, a.parameters[name])
		parameters = append(parameters, p)
	}
	status, success := cmp.Or(o.status, http.StatusNoContent), node{}
	if o.response != nil {
		status, success["content"] = cmp.Or(o.status, http.StatusOK), a.contentOf(o.response)
	}
	success["description"] = http.StatusText(status)
	if o.headers != nil {
		success["headers"] = o.headers
	}
	n := node{"tags": []string{a.tag}, "operationId": o.id, "summary": o.summary, "parameters": parameters, "responses": node{
		strconv.Itoa(status): success, "default": node{"description": "An error. 429 and 503 may be retried after Retry-After.", "content": a.contentOf(ref("Error"))},
	}}
	if o.body != nil {
		n["requestBody"] = node{"required": !o.optionalBody, "content": a.contentOf(o.body)}
	}
	return n
}

func pathSchema(name string) node {
	switch name {
	case "partition", "broker", "id":
		return integer()
	case "offset":
		return long()
	}
	return text()
}

// content gives a body's schemas by media type.
func content(schemas node) node {
	types := node{}
	for mediaType, schema := range schemas {
		types[mediaType] = node{"schema": schema}
	}
	return node{"content": types}
}

func (a api) contentOf(body node) any {
	if body["content"] == nil {
		body = content(node{a.mediaType: body})
	}
	return body["content"]
}

func text() node            { return node{"type": "string"} }
func boolean() node         { return node{"type": "boolean"} }
func integer() node         { return node{"type": "integer", "format": "int32"} }
func long() node            { return node{"type": "integer", "format": "int64"} }
func anyJSON() node         { return node{"nullable": true} }
func list(item node) node   { return node{"type": "array", "items": item} }
func mapOf(value node) node { return node{"type": "object", "additionalProperties": value} }
func ref(name string) node  { return node{"$ref": "#/components/schemas/" + name} }

func enum(values ...string) node { return node{"type": "string", "enum": values} }

func nullable(schema node) node {
	schema["nullable"] = true
	return schema
}

func object(properties node, required ...string) node {
	n := node{"type": "object", "properties": properties}
	if required != nil {
		n["required"] = required
	}
	return n
}

func about(schema node, description string) node {
	schema["description"] = description
	return schema
}

func query(schema node, description string) node {
	return node{"in": "query", "schema": schema, "description": description}
}

func header(description string) node {
	return node{"in": "header", "schema": text(), "description": description}
}

func responseHeader(description string) node {
	return node{"schema": text(), "description": description}
}
