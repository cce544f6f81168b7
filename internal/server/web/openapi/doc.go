// Package openapi serves /openapi.json, the OpenAPI 3 description of the record endpoints, the Schema Registry and the REST proxy.
//
// Each API has a file with its operations and the schemas of its bodies. They are written by hand, and not derived from the routes;
// the tests compare them with the routes and with real responses. The document is built on the first request for it.
package openapi
