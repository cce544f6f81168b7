package restproxy

import (
	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
	v2 "millrace/internal/server/web/restproxy/v2"
	v3 "millrace/internal/server/web/restproxy/v3"
)

// New returns the routes of version 2. With protoNames, consumers get Protobuf fields under their names in the schema.
func New(s endpoint.Server, r *registry.Service, protoNames bool) endpoint.Group {
	return v2.New(s, r, protoNames)
}

// NewV3 returns the routes of version 3, whose errors have another media type.
func NewV3(s endpoint.Server, r *registry.Service) endpoint.Group { return v3.New(s, r) }
