package azurestore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/node/host"
)

// azureBucket is a prefix of a container of Azure Blob Storage.
type azureBucket struct {
	transfer.Requests
	endpoint, name, prefix string
	parameters             url.Values
	transport              *http.Transport
	// Exactly one of secret and token is set.
	secret *azureSecret
	token  *transfer.Renewed[string]
	// These are what the store's responses have shown.
	hasNoTiers, versioned, softDeletes atomic.Bool
}

// Open is the objectstore.Opener of az:// URLs.
func Open(u *url.URL, clock host.Clock, _ bool) (host.Bucket, error) {
	query, err := azureParameters(u)
	if err != nil {
		return nil, err
	}
	b := &azureBucket{Requests: transfer.NewRequests(clock, &transfer.Network), name: u.Host, parameters: query,
		transport: transfer.NewTransport()}
	b.endpoint = strings.TrimSuffix(cmp.Or(query.Get("endpoint"), "https://"+query.Get("account")+".blob.core.windows.net"), "/")
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		b.prefix = prefix + "/"
	}
	if err := b.findCredentials(); err != nil {
		return nil, err
	}
	return b, nil
}

func (b *azureBucket) findCredentials() (err error) {
	b.secret, err = findAzureSecret(b.parameters)
	if err != nil || b.secret != nil {
		return err
	}
	if !strings.HasPrefix(b.endpoint, "https:") {
		return errors.New("an identity needs an endpoint with https: for http, set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN")
	}
	identity, err := findAzureIdentity(b.transport)
	b.token = &transfer.Renewed[string]{Lifetime: b.Lifetime, Fetch: identity.fetch}
	return err
}

func (b *azureBucket) Close() {
	b.Cancel()
	b.transport.CloseIdleConnections()
}

// uploadOptions returns those of an unconditional upload. An empty tier is the account's default.
func (b *azureBucket) uploadOptions(tier string) *blockblob.UploadOptions {
	o := &blockblob.UploadOptions{}
	if tier != "" {
		o.Tier = new(blob.AccessTier(tier))
	}
	if scope := b.parameters.Get("encryption-scope"); scope != "" {
		o.CPKScopeInfo = &blob.CPKScopeInfo{EncryptionScope: &scope}
	}
	return o
}

// upload sends one Put Blob, which takes up to 5,000 MiB. It returns the MD5 that the store has computed.
func (b *azureBucket) upload(name string, data []byte, o *blockblob.UploadOptions, deadline host.Instant) (sum []byte, err error) {
	err = b.do("write", deadline, func(ctx context.Context, c *container.Client) error {
		body, end := transfer.Lend(data)
		defer end()
		a, err := c.NewBlockBlobClient(b.prefix+name).Upload(ctx, streaming.NopCloser(body), o)
		if err == nil {
			sum = a.ContentMD5
			b.versioned.Store(a.VersionID != nil)
		}
		return err
	})
	return sum, err
}

func (b *azureBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	return b.put(name, data, b.parameters.Get("access-tier"), ifAbsent, deadline)
}

func (b *azureBucket) put(name string, data []byte, tier string, ifAbsent bool, deadline host.Instant) error {
	o := b.uploadOptions(tier)
	if ifAbsent {
		o.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
	}
	_, err := b.upload(name, data, o, deadline)
	return err
}

// PutVerified implements host.VerifyingBucket. The evidence is the stored blob's checksum in the response.
func (b *azureBucket) PutVerified(name string, data []byte, deadline host.Instant) (bool, error) {
	if b.parameters.Get("read-back") != "auto" {
		return false, b.Put(name, data, false, deadline)
	}
	sum := md5.Sum(data)
	o := b.uploadOptions(b.parameters.Get("access-tier"))
	o.TransactionalValidation = blob.TransferValidationTypeMD5(sum[:])
	stored, err := b.upload(name, data, o, deadline)
	return bytes.Equal(stored, sum[:]), err
}

// PutTemporary implements host.TemporaryBucket.
func (b *azureBucket) PutTemporary(name string, data []byte, deadline host.Instant) error {
	return b.PutStandard(name, data, false, deadline)
}

// PutStandard is Put in the tier Hot. It names the tier, because the account's default may be another.
// Premium accounts have no tiers, and reject that.
func (b *azureBucket) PutStandard(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if !b.hasNoTiers.Load() {
		err := b.put(name, data, "Hot", ifAbsent, deadline)
		if e, ok := errors.AsType[*transfer.StoreError](err); !ok || !rejectsAzureTier(e) {
			return err
		}
	}
	err := b.put(name, data, "", ifAbsent, deadline)
	if err == nil {
		b.hasNoTiers.Store(true)
	}
	return err
}

func (b *azureBucket) Get(name string, position int64, into []byte, deadline host.Instant) (n int, err error) {
	o := &blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: position, Count: int64(max(len(into), 1))}}
	err = b.do("read", deadline, func(ctx context.Context, c *container.Client) error {
		var response *http.Response
		a, err := c.NewBlobClient(b.prefix+name).DownloadStream(policy.WithCaptureResponse(ctx, &response), o)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		n, err = transfer.ReadRangeBody(response, a.Body, position, into)
		return err
	})
	if e, ok := errors.AsType[*transfer.StoreError](err); ok && e.Status == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil // the blob ends before the range
	}
	return n, err
}

// Delete is refused for a blob with snapshots. Millrace creates none, so it must not delete them.
func (b *azureBucket) Delete(name string, deadline host.Instant) error {
	err := b.do("delete", deadline, func(ctx context.Context, c *container.Client) error {
		var response *http.Response
		_, err := c.NewBlobClient(b.prefix+name).Delete(policy.WithCaptureResponse(ctx, &response), nil)
		if err == nil {
			b.softDeletes.Store(strings.EqualFold(response.Header.Get("X-Ms-Delete-Type-Permanent"), "false"))
		}
		return err
	})
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	return err
}

// KeepsVersions implements host.VersionedBucket. A soft-deleted blob is billed like a version.
func (b *azureBucket) KeepsVersions() bool { return b.versioned.Load() || b.softDeletes.Load() }
