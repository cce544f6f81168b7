package s3store

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// parseError returns the error response in an error of the SDK, or nil.
func parseError(err error, keys aws.Credentials) *transfer.StoreError {
	r, ok := errors.AsType[*awshttp.ResponseError](err)
	if !ok || r.HTTPStatusCode() < http.StatusMultipleChoices {
		return nil
	}
	e := &transfer.StoreError{Status: r.HTTPStatusCode(), Code: http.StatusText(r.HTTPStatusCode())}
	secrets := []string{keys.SessionToken, keys.SecretAccessKey}
	e.Region = transfer.Sanitize(r.Response.Header.Get("X-Amz-Bucket-Region"), secrets...)
	e.RetryAfter = transfer.ParseRetryAfter(r.Response.Header)
	if api, ok := errors.AsType[smithy.APIError](err); ok { // a proxy's error page has no code
		e.Code, e.Message = transfer.Sanitize(api.ErrorCode()), transfer.Sanitize(api.ErrorMessage(), secrets...)
	}
	return e
}

// explain maps a response to the errors of host.Bucket. A likely cause never replaces the store's own text.
func (b *s3Bucket) explain(action string, e *transfer.StoreError) error {
	refused := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, fmt.Sprintf(format, args...), e)
	}
	switch {
	case e.Code == "NoSuchKey":
		return host.ErrNotExist
	case e.Status == http.StatusPreconditionFailed:
		return host.ErrExist
	case e.Code == "InvalidObjectState":
		return fmt.Errorf("%w (%w)", host.ErrArchived, e)
	case action == "PutObject" && e.Full():
		return fmt.Errorf("%w (%w)", bucketio.ErrFull, e)
	case e.Throttled():
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.RetryAfter}
	case e.Status == http.StatusRequestedRangeNotSatisfiable, e.Status >= http.StatusInternalServerError && !e.Refusal():
		return e
	case e.Code == "NoSuchBucket":
		return refused("the bucket %s does not exist", b.name)
	case e.Refusal() && (strings.HasPrefix(e.Code, "KMS") || e.Mentions("kms:")):
		return refused("the KMS key cannot be used")
	case e.Region != "" && e.Region != b.region:
		return refused("the bucket is in region %s, not %s: set region= in its URL", e.Region, b.region)
	case e.Status == http.StatusMovedPermanently || (e.Code != "AccessDenied" && e.Mentions("region")):
		return refused("the region %s is wrong: set region= in the bucket's URL", b.region)
	case e.Code == "InvalidAccessKeyId":
		return refused("the access key id is unknown")
	case e.Code == "SignatureDoesNotMatch":
		return refused("the secret access key is wrong, or a proxy changes the request")
	case e.Code == "AccessDenied" && isExpress(b.name):
		return refused("access denied: the credentials need s3express:CreateSession on the bucket %s, in the mode ReadWrite", b.name)
	case e.Code == "AccessDenied" && !e.Mentions("not authorized") && !e.Mentions("object lock"):
		return refused("access denied: the credentials need s3:%s on the bucket %s", action, b.name)
	case e.Refusal():
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
