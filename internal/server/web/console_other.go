//go:build !wasip1

package web

import (
	"millrace/internal/format/registry"
	"millrace/internal/server/web/console"
	"millrace/internal/server/web/endpoint"
)

// The console's first page, and the paths of its authentication.
const (
	consolePath  = console.Root
	loginPath    = console.LoginPath
	logoutPath   = console.LogoutPath
	callbackPath = console.CallbackPath
)

// checkConsoleBuilt returns an error if this build leaves out the console.
func checkConsoleBuilt() error { return nil }

func (s *Server) consoleGroup(schemas *registry.Service) endpoint.Group {
	return console.New(s, schemas, console.Options{ReadOnly: s.config.Console == ConsoleRead})
}
