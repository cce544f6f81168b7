// Package registryapi serves Confluent's Schema Registry API. It only translates: internal/format/registry decides and authorizes.
//
// Every route is also served below /contexts/{context}. Parameters and fields of Confluent's API are honoured or refused.
// Others are ignored, as in other registries, except in a config. Some older
// clients fail on unknown fields of a response, so a schema's GUID is included only if the request has the header
// Confluent-Accept-Unknown-Properties or Confluent-Client-Version, which the clients that use GUIDs send.
package registryapi
