package icebergapi

import (
	"errors"
	"net/http"
	"strings"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
)

const (
	root = "/iceberg/v1"
	// ConfigPath is the first request of every client.
	ConfigPath = root + "/config"

	namespacePath = "/namespaces/{namespace}"
	tablePath     = namespacePath + "/tables/{table}"
	mediaType     = "application/json"
)

type object = map[string]any

// New returns the catalog's routes.
func New(s endpoint.Server) endpoint.Group {
	g := endpoint.Group{Name: "iceberg", Refuse: refuse}
	var endpoints []string
	for _, route := range []struct {
		method, path string
		serve        func(*call) (object, error)
	}{
		{"GET", "/namespaces", (*call).listNamespaces},
		{"GET", namespacePath, (*call).loadNamespace},
		{"HEAD", namespacePath, (*call).loadNamespace},
		{"GET", namespacePath + "/tables", (*call).listTables},
		{"GET", tablePath, (*call).loadTable},
		{"HEAD", tablePath, func(c *call) (object, error) { return nil, c.checkTable() }},
	} {
		g.Routes = append(g.Routes, endpoint.Route{Pattern: route.method + " " + root + route.path, Handler: handler(s, route.serve)})
		endpoints = append(endpoints, route.method+" /v1/{prefix}"+route.path)
	}
	g.Routes = append(g.Routes, endpoint.Route{Pattern: "GET " + ConfigPath, Handler: func(w http.ResponseWriter, _ *http.Request, _ endpoint.User) {
		rest.Write(w, mediaType, http.StatusOK, object{"defaults": object{}, "overrides": object{}, "endpoints": endpoints})
	}})
	return g
}

func handler(s endpoint.Server, serve func(*call) (object, error)) endpoint.Handler {
	return func(w http.ResponseWriter, r *http.Request, u endpoint.User) {
		var response object
		c, err := newCall(s, r, u)
		if err == nil {
			response, err = serve(c)
		}
		missing, isMissing := errors.AsType[*notFound](err)
		switch {
		case isMissing:
			writeError(w, http.StatusNotFound, missing.exception, missing.message)
		case err != nil:
			e := rest.Explain(err)
			refuse(w, r, e.Status(), e.Message)
		case r.Method == http.MethodHead:
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Header().Set("Cache-Control", "no-store")
			rest.Write(w, mediaType, http.StatusOK, response)
		}
	}
}

// notFound is a 404. Clients distinguish tables from namespaces by the exception's name.
type notFound struct{ exception, message string }

func (e *notFound) Error() string { return e.message }

func refuse(w http.ResponseWriter, r *http.Request, status int, message string) {
	unrouted := status == http.StatusNotFound || status == http.StatusMethodNotAllowed
	switch {
	case strings.HasSuffix(r.URL.Path, root+"/oauth/tokens") && (unrouted || status == http.StatusUnauthorized):
		rest.Write(w, mediaType, http.StatusBadRequest, object{"error": "unsupported_grant_type",
			"error_description": "this catalog issues no tokens: 'millrace table describe TOPIC' shows how to connect"})
		return
	case unrouted && r.Method != http.MethodGet && r.Method != http.MethodHead:
		status, message = http.StatusForbidden, "this catalog is read-only: its tables are written from their topics"
	}
	exception := strings.ReplaceAll(http.StatusText(status), " ", "") + "Exception"
	if status == http.StatusUnauthorized {
		exception = "NotAuthorizedException"
	}
	writeError(w, status, exception, message)
}

func writeError(w http.ResponseWriter, status int, exception, message string) {
	rest.Write(w, mediaType, status, object{"error": object{"code": status, "type": exception, "message": message}})
}
