// Package sigv4 signs the requests to an Iceberg REST catalog of AWS, such as Glue.
package sigv4

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
)

// Signer signs with the AWS SDK's default credentials.
type Signer struct {
	region, service string
	config          atomic.Pointer[aws.Config]
}

// New returns a signer for a service. An empty region is that of the AWS environment.
func New(region, service string) *Signer { return &Signer{region: region, service: service} }

// Authenticate signs a request with this body.
func (s *Signer) Authenticate(r *http.Request, body []byte) error {
	ctx, c := r.Context(), s.config.Load()
	if c == nil {
		loaded, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.region))
		if err != nil {
			return fmt.Errorf("loading the AWS configuration: %w", err)
		}
		if loaded.Region == "" {
			return errors.New("table.catalog.auth=sigv4 needs table.catalog.sigv4.region or AWS_REGION")
		}
		c = &loaded
		s.config.Store(c)
	}
	keys, err := c.Credentials.Retrieve(ctx)
	if err != nil {
		s.config.Store(nil)
		return fmt.Errorf("no AWS credentials for the catalog: %w", err)
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(body))
	r.Header.Set("X-Amz-Content-Sha256", digest)
	return v4.NewSigner().SignHTTP(ctx, keys, r, digest, s.service, c.Region, time.Now())
}

// Observe makes the next request read the credentials file again, in case the keys were rotated.
func (s *Signer) Observe(status int) {
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		s.config.Store(nil)
	}
}
