package azurestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/node/host"
)

// azureAPIVersion is the default version of the Blob API. The SDK's own is its newest, which Azure enables on accounts
// only months later. This one has everything that the driver uses.
const azureAPIVersion = "2023-11-03"

// maxAzureDocument limits the responses that the SDK reads into memory. It is enough for a page of the longest names.
const maxAzureDocument = 16 << 20

// azureRequest is one call of the SDK.
type azureRequest func(context.Context, *container.Client) error

// do sends a request that needs a permission, and maps its error to those of host.Bucket.
func (b *azureBucket) do(permission string, deadline host.Instant, request azureRequest) error {
	ctx, cancel := b.Begin(deadline)
	defer cancel()
	stale, err := b.send(ctx, request)
	if stale {
		_, err = b.send(ctx, request) // only the rejection of current credentials needs an operator
	}
	if e, ok := errors.AsType[*transfer.StoreError](err); ok {
		return b.explain(permission, e)
	}
	return err
}

// send also reports whether the store has rejected credentials that have a successor.
func (b *azureBucket) send(ctx context.Context, request azureRequest) (stale bool, _ error) {
	credentials, err := b.credentials(ctx)
	if err != nil {
		return false, err
	}
	client, err := b.client(credentials)
	if err != nil {
		return false, err
	}
	err = request(ctx, client)
	e, responded := errors.AsType[*transfer.StoreError](err)
	switch {
	case err == nil:
		return false, nil
	case responded && b.token != nil && e.Status == http.StatusUnauthorized:
		b.token.Discard(credentials.token)
		return true, e
	case responded:
		return e.Status == http.StatusForbidden && b.secret != nil && b.secret.current() != credentials, e
	case ctx.Err() != nil:
		return false, fmt.Errorf("the object store is unreachable: %w", context.Cause(ctx))
	}
	return false, errors.New(credentials.redact(err.Error()))
}

func (b *azureBucket) credentials(ctx context.Context) (azureCredentials, error) {
	if b.secret != nil {
		return b.secret.current(), nil
	}
	token, err := b.token.Get(ctx)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("no access token for the Azure identity (outside Azure, set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN): %w", context.Cause(ctx))
	}
	return azureCredentials{token: token}, err
}

// client returns the SDK's client for one request. It is only a list of policies: the connections are the bucket's.
func (b *azureBucket) client(c azureCredentials) (*container.Client, error) {
	o := &container.ClientOptions{}
	o.Transport = transfer.ProgressClient{Next: azureSender{b.transport, c}}
	o.Retry.MaxRetries = -1
	o.PerCallPolicies = []policy.Policy{apiVersion(cmp.Or(b.parameters.Get("api-version"), azureAPIVersion))}
	if c.key == "" {
		return container.NewClientWithNoCredential(b.endpoint+"/"+b.name, o)
	}
	key, err := container.NewSharedKeyCredential(b.parameters.Get("account"), c.key)
	if err != nil {
		return nil, err
	}
	return container.NewClientWithSharedKeyCredential(b.endpoint+"/"+b.name, key, o)
}

// apiVersion is the policy that replaces the SDK's version of the API before a request is signed.
type apiVersion string

func (v apiVersion) Do(r *policy.Request) (*http.Response, error) {
	header := map[string][]string(r.Raw().Header) // the SDK does not use canonical keys
	header["x-ms-version"] = []string{string(v)}
	return r.Next()
}

// azureSender adds a SAS or a token below the SDK, whose errors and logs thus cannot contain it. It follows no redirect.
type azureSender struct {
	transport   *http.Transport
	credentials azureCredentials
}

func (s azureSender) Do(r *http.Request) (*http.Response, error) {
	authorized := r.Clone(r.Context())
	if s.credentials.sas != "" {
		authorized.URL.RawQuery = strings.TrimPrefix(r.URL.RawQuery+"&"+s.credentials.sas, "&")
	}
	if s.credentials.token != "" {
		authorized.Header.Set("Authorization", "Bearer "+s.credentials.token)
	}
	response, err := s.transport.RoundTrip(authorized)
	if err != nil {
		return nil, fmt.Errorf("the object store is unreachable: %s", s.credentials.redact(err.Error()))
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		if err := transfer.CheckOrigin(r.Method, response); err != nil {
			return nil, err
		}
		return nil, parseAzureError(response, s.credentials)
	}
	response.Request = r
	if r.Method != http.MethodGet || r.URL.Query().Has("comp") {
		response.Body = http.MaxBytesReader(nil, response.Body, maxAzureDocument)
	}
	return response, nil
}

// azureCredentials authorize one request. One field is set.
type azureCredentials struct{ key, sas, token string }

// redact returns one line without what the request carried, which a proxy's error may repeat. A key is never sent.
func (c azureCredentials) redact(text string) string {
	query, _ := url.ParseQuery(c.sas)
	if signature := query.Get("sig"); signature != "" {
		text = strings.NewReplacer(signature, "[redacted]", url.QueryEscape(signature), "[redacted]").Replace(text)
	}
	return transfer.Sanitize(text, c.token)
}
