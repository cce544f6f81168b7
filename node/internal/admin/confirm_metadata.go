package admin

import (
	"time"

	"millrace/internal/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/core"
)

// confirmTimeout is a little shorter than the time for which the client waits.
const confirmTimeout = 4 * time.Second

// confirmMetadata serves adminapi.CallConfirmMetadata.
func confirmMetadata(c *core.Request, _ *struct{}) (*struct{}, error) {
	_, failed := c.LinearizableCatalog(c.Now().Add(confirmTimeout))
	if failed.Error != wire.ErrNone {
		return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
	}
	return &struct{}{}, nil
}
