//go:build !wasip1

package objectstore

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"millrace/internal/base/human"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// storeError is an error response. Its texts are safe to log.
type storeError struct {
	status                int
	code, message, region string
	retryAfter            time.Duration
}

func (e *storeError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("HTTP %d, %s: %s", e.status, e.code, e.message), ": ")
}

// parseError returns the error response in an error of the SDK, or nil.
func parseError(err error, keys aws.Credentials) *storeError {
	r, ok := errors.AsType[*awshttp.ResponseError](err)
	if !ok || r.HTTPStatusCode() < http.StatusMultipleChoices {
		return nil
	}
	e := &storeError{status: r.HTTPStatusCode(), code: http.StatusText(r.HTTPStatusCode())}
	e.region = sanitize(r.Response.Header.Get("X-Amz-Bucket-Region"), keys)
	e.retryAfter = parseRetryAfter(r.Response.Header)
	if api, ok := errors.AsType[smithy.APIError](err); ok { // a proxy's error page has no code
		e.code, e.message = sanitize(api.ErrorCode(), aws.Credentials{}), sanitize(api.ErrorMessage(), keys)
	}
	return e
}

// sanitize returns one line without secrets, long enough for a denial that names a role and a KMS key.
func sanitize(text string, keys aws.Credentials) string {
	for _, secret := range []string{keys.SessionToken, keys.SecretAccessKey} {
		if len(secret) >= 8 { // a shorter one would match ordinary words
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return fmt.Sprintf("%.600s", human.OneLine(text))
}

func parseRetryAfter(h http.Header) time.Duration {
	if seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	at, err := http.ParseTime(h.Get("Retry-After"))
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date")) // the store's clock may differ
	if err != nil {
		now = time.Now()
	}
	return max(at.Sub(now), 0)
}

func (e *storeError) mentions(word string) bool {
	return strings.Contains(strings.ToLower(e.code+" "+e.message), word)
}

func (e *storeError) throttled() bool {
	return e.status == http.StatusServiceUnavailable || e.status == http.StatusTooManyRequests ||
		e.code == "SlowDown" || strings.Contains(e.code, "Throttl")
}

func (e *storeError) expired() bool {
	return e.code == "ExpiredToken" || e.code == "TokenRefreshRequired"
}

// full recognizes an exceeded quota or capacity. Amazon has neither, so each store has its own response.
func (e *storeError) full() bool {
	if e.status == http.StatusInsufficientStorage {
		return true
	}
	signs := []string{"quotaexceeded", "quota exceeded", "quota is reached", "storage cap exceeded"}
	return !e.throttled() && slices.ContainsFunc(signs, e.mentions)
}

// wrongChecksum reports a mismatch. Some stores use InvalidDigest for it, which at Amazon means a malformed header.
func (e *storeError) wrongChecksum() bool {
	return e.code == "BadDigest" || e.code == "InvalidDigest" || e.code == "XAmzContentChecksumMismatch"
}

// needsChecksum recognizes the response of a bucket with Object Lock to a PUT without a checksum.
func (e *storeError) needsChecksum() bool {
	return e.status == http.StatusBadRequest && (e.mentions("content-md5") || e.mentions("contentmd5"))
}

// invalidRequest reports whether the store objects to the request itself, and not to one transmission of it.
func (e *storeError) invalidRequest() bool {
	transient := e.throttled() || e.expired() || e.wrongChecksum() || e.code == "RequestTimeout" || e.code == "IncompleteBody"
	return e.status == http.StatusNotImplemented || (e.status == http.StatusBadRequest && !transient && !e.full())
}

// refusal reports whether an operator has to act. An unknown 400 may come from a broken connection to a proxy.
func (e *storeError) refusal() bool {
	if e.status == http.StatusBadRequest {
		return e.invalidRequest() && (strings.HasPrefix(e.code, "Invalid") || e.mentions("kms"))
	}
	return slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMethodNotAllowed, http.StatusNotImplemented}, e.status)
}

// explain maps a response to the errors of host.Bucket. A likely cause never replaces the store's own text.
func (b *s3Bucket) explain(action string, e *storeError) error {
	refused := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, fmt.Sprintf(format, args...), e)
	}
	switch {
	case e.code == "NoSuchKey":
		return host.ErrNotExist
	case e.status == http.StatusPreconditionFailed:
		return host.ErrExist
	case e.code == "InvalidObjectState":
		return fmt.Errorf("%w (%w)", host.ErrArchived, e)
	case action == "PutObject" && e.full():
		return fmt.Errorf("%w (%w)", bucketio.ErrFull, e)
	case e.throttled():
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.retryAfter}
	case e.status == http.StatusRequestedRangeNotSatisfiable, e.status >= http.StatusInternalServerError && !e.refusal():
		return e
	case e.code == "NoSuchBucket":
		return refused("the bucket %s does not exist", b.name)
	case e.refusal() && (strings.HasPrefix(e.code, "KMS") || e.mentions("kms:")):
		return refused("the KMS key cannot be used")
	case e.region != "" && e.region != b.region:
		return refused("the bucket is in region %s, not %s: set region= in its URL", e.region, b.region)
	case e.status == http.StatusMovedPermanently || (e.code != "AccessDenied" && e.mentions("region")):
		return refused("the region %s is wrong: set region= in the bucket's URL", b.region)
	case e.code == "InvalidAccessKeyId":
		return refused("the access key id is unknown")
	case e.code == "SignatureDoesNotMatch":
		return refused("the secret access key is wrong, or a proxy changes the request")
	case e.code == "AccessDenied" && isExpress(b.name):
		return refused("access denied: the credentials need s3express:CreateSession on the bucket %s, in the mode ReadWrite", b.name)
	case e.code == "AccessDenied" && !e.mentions("not authorized") && !e.mentions("object lock"):
		return refused("access denied: the credentials need s3:%s on the bucket %s", action, b.name)
	case e.refusal():
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
