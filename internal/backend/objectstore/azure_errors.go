//go:build !wasip1

package objectstore

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"millrace/node/host"
)

// maxAzureError limits what is read of an error response.
const maxAzureError = 64 << 10

// azureRefusals has the likely causes of error codes that need an operator.
var azureRefusals = map[string]string{
	"AuthenticationFailed":               "the key is wrong, the SAS is invalid or has expired, or the clock is 15 minutes off",
	"InvalidAuthenticationInfo":          "the credentials are not accepted: an identity must be in the account's tenant",
	"AuthorizationFailure":               "the account's network rules exclude this broker, or the credentials are wrong",
	"KeyBasedAuthenticationNotPermitted": "the account forbids keys: use an identity",
	"AccountRequiresHttps":               "the endpoint must begin with https://",
	"ContainerBeingDeleted":              "the container is being deleted",
	"ContainerDisabled":                  "the container is disabled",
	"BlobImmutableDueToPolicy":           "the blob has a retention policy",
	"BlobImmutableDueToLegalHold":        "the blob has a legal hold",
	"SnapshotsPresent":                   "the blob has snapshots, which Millrace does not delete",
	"LeaseIdMissing":                     "another program holds a lease on the blob",
}

func parseAzureError(r *http.Response, c azureCredentials) *storeError {
	var body struct{ Code, Message, HeaderName, QueryParameterName, AuthenticationErrorDetail string }
	_ = xml.NewDecoder(io.LimitReader(r.Body, maxAzureError)).Decode(&body) // the status describes a response without XML
	// The further lines have the request's id and time, which would make each repetition of a problem look new.
	message, _, _ := strings.Cut(body.Message, "\n")
	detail, _, _ := strings.Cut(body.AuthenticationErrorDetail, "\n")
	return &storeError{
		status:     r.StatusCode,
		code:       c.redact(cmp.Or(r.Header.Get("X-Ms-Error-Code"), body.Code, http.StatusText(r.StatusCode))),
		message:    c.redact(strings.TrimSpace(message + " " + cmp.Or(body.HeaderName, body.QueryParameterName, detail))),
		retryAfter: parseRetryAfter(r.Header),
	}
}

func rejectsAzureTier(e *storeError) bool {
	return e.status < http.StatusInternalServerError && e.mentions("tier")
}

func (b *azureBucket) explain(permission string, e *storeError) error {
	refused := func(cause string) error { return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, cause, e) }
	if e.status == http.StatusForbidden && b.secret != nil {
		if expiry := b.secret.current().expiredAt(); expiry != "" {
			return refused("the SAS expired at " + expiry)
		}
	}
	switch {
	case e.code == "BlobNotFound":
		return host.ErrNotExist
	case e.code == "BlobAlreadyExists" || e.code == "ConditionNotMet":
		return host.ErrExist
	case e.code == "BlobArchived" || e.code == "BlobBeingRehydrated":
		return fmt.Errorf("%w (%w)", host.ErrArchived, e)
	case e.throttled() || e.code == "OperationTimedOut": // an overloaded partition gives either
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.retryAfter}
	case e.code == "InvalidHeaderValue" && e.mentions("version"):
		return refused("the store does not know this version of the API: set an older api-version= in its URL")
	case e.code == "ContainerNotFound":
		return refused("the container " + b.name + " does not exist")
	case e.code == "AuthorizationPermissionMismatch" && b.token == nil:
		return refused("access denied: the SAS needs the permission to " + permission)
	case e.code == "AuthorizationPermissionMismatch":
		return refused("access denied: to " + permission + ", the identity needs a role such as Storage Blob Data Contributor on the container " + b.name)
	case azureRefusals[e.code] != "":
		return refused(azureRefusals[e.code])
	case e.refusal() || rejectsAzureTier(e) || slices.ContainsFunc([]string{"encryptionscope", "unsupported", "notsupported"}, e.mentions):
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
