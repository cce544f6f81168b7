package web

import (
	"encoding/json"
	"io"
	"net/http"

	"millrace/internal/server/web/bridge"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/icebergapi"
	"millrace/internal/server/web/openapi"
	"millrace/internal/server/web/recordapi"
	"millrace/internal/server/web/registryapi"
	"millrace/internal/server/web/restproxy"
)

// api is a group of routes, and where it is served.
type api struct {
	endpoint.Group
	// also is the address that serves the group besides the main one.
	also addressKind
	// relayed marks a group that other brokers relay requests to, although it is not served with the REST proxy.
	relayed bool
	// index is the path that the index page shows for the group, or "".
	index string
}

// buildAPIs lists the APIs. Where two have routes below one first segment, the earlier one formats the 404.
// The console is added unless s.config.Console is ConsoleOff.
func (s *Server) buildAPIs() []api {
	schemas := bridge.NewRegistry(s.Broker, s.config.disabled("millrace.http.registry.restrict.ids"))
	protoNames := s.config.enabled("millrace.http.rest.protobuf.preserve.field.names")
	list := []api{
		{Group: registryapi.New(s, schemas), also: onRegistry, index: "/subjects"},
		{Group: restproxy.New(s, schemas, protoNames), also: onREST, index: "/topics"},
		{Group: restproxy.NewV3(s, schemas), also: onREST, index: "/v3/clusters"},
		{Group: recordapi.New(s, schemas), also: onREST},
		{Group: icebergapi.New(s), index: icebergapi.ConfigPath},
		{Group: openapi.New(), also: onREST, index: openapi.Path},
	}
	if s.config.Console != ConsoleOff {
		console := s.consoleGroup(schemas)
		list = append(list, api{Group: console, index: endpoint.ConsolePath, relayed: s.ConsoleURL() != ""})
	}
	for _, build := range s.config.More {
		list = append(list, api{Group: build(s), also: onREST})
	}
	return append(list, api{Group: rootGroup(), also: onRegistry})
}

// Groups returns all APIs.
func (s *Server) Groups() []endpoint.Group {
	var groups []endpoint.Group
	for _, a := range s.apis() {
		groups = append(groups, a.Group)
	}
	return groups
}

// indexEntries are the lines of the index page for the APIs.
func (s *Server) indexEntries() (entries []route) {
	if s.config.APIs == APIsOff {
		return nil
	}
	for _, a := range s.apis() {
		if a.index != "" {
			entries = append(entries, route{pattern: "GET " + a.index, summary: a.Name})
		}
	}
	return entries
}

// rootGroup serves the empty object by which registry clients check that a server is up.
func rootGroup() endpoint.Group {
	const mediaType = "application/vnd.schemaregistry.v1+json"
	empty := func(w http.ResponseWriter, _ *http.Request, _ endpoint.User) {
		w.Header().Set("Content-Type", mediaType)
		io.WriteString(w, "{}")
	}
	return endpoint.Group{
		Name:   "root",
		Routes: []endpoint.Route{{Pattern: "GET /{$}", Handler: empty}, {Pattern: "POST /{$}", Handler: empty}},
		Refuse: func(w http.ResponseWriter, _ *http.Request, status int, message string) {
			w.Header().Set("Content-Type", mediaType)
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(map[string]any{"error_code": status, "message": message})
		},
	}
}
