//go:build !wasip1

package console

import (
	"millrace/internal/format/registry"
	"millrace/internal/server/web"
	"millrace/internal/server/web/console"
	"millrace/internal/server/web/endpoint"
)

func init() {
	web.Console.Register(func(s endpoint.Server, schemas *registry.Service, readOnly bool) endpoint.Group {
		return console.New(s, schemas, console.Options{ReadOnly: readOnly})
	})
}
