package clusteradmin

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/core"
)

const maxConfirmTimeout = 5 * time.Second

// confirmMetadata serves adminapi.CallConfirmMetadata.
func confirmMetadata(c *core.Request, q *adminapi.ConfirmRequest) (*struct{}, error) {
	timeout := min(max(time.Duration(q.TimeoutMs)*time.Millisecond, 0), maxConfirmTimeout)
	_, failed := c.LinearizableCatalog(c.Now().Add(timeout))
	if failed.Error != wire.ErrNone {
		return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
	}
	return &struct{}{}, nil
}
