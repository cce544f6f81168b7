//go:build !wasip1

package gcs

import (
	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/gcsstore"
)

func init() { objectstore.GCS.Register(gcsstore.Open) }
