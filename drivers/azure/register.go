//go:build !wasip1

package azure

import (
	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/azurestore"
)

func init() { objectstore.Azure.Register(azurestore.Open) }
