// Package registryapi serves Confluent's Schema Registry API. It only translates: internal/registry decides and authorizes.
//
// Every route is also served below /contexts/{context}. Unknown fields of a body are ignored, as in other registries. Some older
// clients fail on unknown fields of a response, so a schema's GUID is included only if the request has the header
// Confluent-Accept-Unknown-Properties, which the clients that use GUIDs send.
package registryapi
