package web

import (
	"net/http"

	"millrace/internal/base/driver"
	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
)

// Console holds the constructor of the console's routes, which package drivers/console registers.
var Console = driver.NewSlot[func(_ endpoint.Server, _ *registry.Service, readOnly bool) endpoint.Group](driver.Console)

func (s *Server) consoleGroup(schemas *registry.Service) endpoint.Group {
	build, missing := Console.Get()
	if missing != nil {
		return missingConsole(missing)
	}
	return build(s, schemas, s.config.Console == ConsoleRead)
}

// missingConsole responds to the console's pages and forms with the reason why there is no console.
func missingConsole(reason error) endpoint.Group {
	refuse := func(w http.ResponseWriter, _ *http.Request, status int, message string) {
		http.Error(w, message, status)
	}
	explain := func(w http.ResponseWriter, r *http.Request, _ endpoint.User) {
		refuse(w, r, http.StatusNotImplemented, reason.Error())
	}
	return endpoint.Group{Name: "console", Refuse: refuse, Routes: []endpoint.Route{
		{Pattern: "GET " + endpoint.ConsolePath, Handler: explain, Anonymous: true},
		{Pattern: "POST " + endpoint.ConsolePath, Handler: explain, Anonymous: true},
	}}
}
