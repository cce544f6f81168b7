//go:build !wasip1

package s3

import (
	"millrace/internal/backend/icebergrest"
	"millrace/internal/backend/icebergrest/sigv4"
	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/s3store"
)

func init() {
	objectstore.S3.Register(s3store.Open)
	icebergrest.SigV4.Register(func(region, service string) icebergrest.Authenticator {
		return sigv4.New(region, service)
	})
}
