package s3store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/smithy-go"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/base/human"
)

// staticLifetime stands for the lifetime of keys that do not expire.
const staticLifetime = 100 * 365 * 24 * time.Hour

// awsKeys renews the keys of one credential chain in the background. The SDK renews a role early too, but a request
// waits for that. After one failure it also returns the old keys, even expired ones, for at least 60 s without an error.
type awsKeys struct {
	current  transfer.Renewed[aws.Credentials]
	provider aws.CredentialsProvider
	// ofInstance means that the chain ends at the instance's role, as it also does without any credentials.
	ofInstance bool
	// worked is set once the chain has returned keys.
	worked atomic.Bool
}

func newAWSKeys(open context.Context, provider aws.CredentialsProvider) *awsKeys {
	k := &awsKeys{provider: provider}
	k.current.Lifetime, k.current.Fetch = open, k.fetch
	if chain, ok := provider.(aws.CredentialProviderSource); ok {
		sources := chain.ProviderSources()
		k.ofInstance = len(sources) > 0 && sources[len(sources)-1] == aws.CredentialSourceIMDS
	}
	return k
}

// Retrieve implements aws.CredentialsProvider.
func (k *awsKeys) Retrieve(ctx context.Context) (aws.Credentials, error) {
	keys, err := k.current.Get(ctx)
	if err != nil && ctx.Err() != nil {
		err = k.explain(context.Cause(ctx))
	}
	return keys, err
}

func (k *awsKeys) fetch(ctx context.Context) (aws.Credentials, time.Time, error) {
	// Without cached keys, the SDK asks the issuer at once and returns its error. An instance's keys stay cached, because
	// AWS accepts them beyond their expiry during an outage of the metadata service.
	if !k.ofInstance {
		k.clearCache()
	}
	keys, err := k.provider.Retrieve(ctx)
	if err != nil {
		return keys, time.Time{}, k.explain(err)
	}
	k.worked.Store(true)
	if !keys.CanExpire {
		return keys, time.Now().Add(staticLifetime), nil
	}
	return keys, keys.Expires, nil
}

// discard drops keys that the store has found expired.
func (k *awsKeys) discard(keys aws.Credentials) {
	k.clearCache()
	k.current.Discard(keys)
}

func (k *awsKeys) clearCache() {
	if cache, ok := k.provider.(*aws.CredentialsCache); ok {
		cache.Invalidate()
	}
}

func (k *awsKeys) explain(err error) error {
	cause := transfer.Sanitize(human.RootCause(err).Error())
	if k.isOutage(err) {
		return transfer.TokenFailure("the service that issues the credentials is unavailable: "+cause, true)
	}
	const advice = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role"
	return transfer.TokenFailure(fmt.Sprintf("no credentials: %s (%s)", advice, cause), false)
}

// isOutage reports whether a failure may end without an operator.
func (k *awsKeys) isOutage(err error) bool {
	if k.ofInstance && !k.worked.Load() {
		return false
	}
	retryable := retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err) == aws.TrueTernary
	if retryable || errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	if e, ok := errors.AsType[smithy.APIError](err); ok && e.ErrorCode() == "IDPCommunicationError" {
		return true
	}
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) {
		status := response.HTTPStatusCode()
		return status/100 != 4 || status == http.StatusTooManyRequests
	}
	return k.worked.Load() // such as a credential process that fails, or a token file that is being replaced
}
