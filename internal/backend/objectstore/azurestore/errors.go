package azurestore

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"millrace/internal/backend/objectstore/internal/transfer"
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

func parseAzureError(r *http.Response, c azureCredentials) *transfer.StoreError {
	var body struct{ Code, Message, HeaderName, QueryParameterName, AuthenticationErrorDetail string }
	_ = xml.NewDecoder(io.LimitReader(r.Body, maxAzureError)).Decode(&body) // the status describes a response without XML
	// The further lines have the request's id and time, which would make each repetition of a problem look new.
	message, _, _ := strings.Cut(body.Message, "\n")
	detail, _, _ := strings.Cut(body.AuthenticationErrorDetail, "\n")
	return &transfer.StoreError{
		Status:     r.StatusCode,
		Code:       c.redact(cmp.Or(r.Header.Get("X-Ms-Error-Code"), body.Code, http.StatusText(r.StatusCode))),
		Message:    c.redact(strings.TrimSpace(message + " " + cmp.Or(body.HeaderName, body.QueryParameterName, detail))),
		RetryAfter: transfer.ParseRetryAfter(r.Header),
	}
}

func rejectsAzureTier(e *transfer.StoreError) bool {
	return e.Status < http.StatusInternalServerError && e.Mentions("tier")
}

func (b *azureBucket) explain(permission string, e *transfer.StoreError) error {
	refused := func(cause string) error { return fmt.Errorf("%w: %s (%w)", host.ErrBucketRefused, cause, e) }
	if e.Status == http.StatusForbidden && b.secret != nil {
		if expiry := b.secret.current().expiredAt(); expiry != "" {
			return refused("the SAS expired at " + expiry)
		}
	}
	switch {
	case e.Code == "BlobNotFound":
		return host.ErrNotExist
	case e.Code == "BlobAlreadyExists" || e.Code == "ConditionNotMet":
		return host.ErrExist
	case e.Code == "BlobArchived" || e.Code == "BlobBeingRehydrated":
		return fmt.Errorf("%w (%w)", host.ErrArchived, e)
	case e.Throttled() || e.Code == "OperationTimedOut": // an overloaded partition gives either
		return &host.ThrottledError{Message: e.Error(), RetryAfter: e.RetryAfter}
	case e.Code == "InvalidHeaderValue" && e.Mentions("version"):
		return refused("the store does not know this version of the API: set an older api-version= in its URL")
	case e.Code == "ContainerNotFound":
		return refused("the container " + b.name + " does not exist")
	case e.Code == "AuthorizationPermissionMismatch" && b.token == nil:
		return refused("access denied: the SAS needs the permission to " + permission)
	case e.Code == "AuthorizationPermissionMismatch":
		return refused("access denied: to " + permission + ", the identity needs a role such as Storage Blob Data Contributor on the container " + b.name)
	case azureRefusals[e.Code] != "":
		return refused(azureRefusals[e.Code])
	case e.Refusal() || rejectsAzureTier(e) || slices.ContainsFunc([]string{"encryptionscope", "unsupported", "notsupported"}, e.Mentions):
		return fmt.Errorf("%w: %w", host.ErrBucketRefused, e)
	}
	return e
}
