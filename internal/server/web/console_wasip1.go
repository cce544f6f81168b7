package web

import (
	"errors"
	"net/http"

	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
)

// Every path of the console gives the same response.
const (
	consolePath  = "/ui/"
	loginPath    = consolePath
	logoutPath   = consolePath
	callbackPath = consolePath
)

// checkConsoleBuilt refuses the console. Each edit of a simulated test compiles the whole broker, and the console's
// templates would keep the linker from dropping any method.
func checkConsoleBuilt() error {
	return errors.New("the WebAssembly build, which `millrace sim test` runs, has no console")
}

// consoleGroup explains that there is no console.
func (*Server) consoleGroup(*registry.Service) endpoint.Group {
	refuse := func(w http.ResponseWriter, _ *http.Request, status int, message string) {
		http.Error(w, message, status)
	}
	explain := func(w http.ResponseWriter, r *http.Request, _ endpoint.User) {
		refuse(w, r, http.StatusNotImplemented, checkConsoleBuilt().Error())
	}
	return endpoint.Group{
		Name: "console", Refuse: refuse,
		Routes: []endpoint.Route{{Pattern: "GET " + consolePath, Handler: explain, Anonymous: true}},
	}
}
