package admin

import (
	"millrace/internal/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/core"
)

// confirmMetadata serves adminapi.CallConfirmMetadata.
func confirmMetadata(c *core.Request, _ *struct{}) (*struct{}, error) {
	_, failed := c.LinearizableCatalog(c.Now().Add(2 * core.ReadIndexTimeout))
	if failed.Error != wire.ErrNone {
		return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
	}
	return &struct{}{}, nil
}
