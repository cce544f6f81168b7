package s3store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// s3Bucket is a prefix of an S3 bucket.
type s3Bucket struct {
	transfer.Requests
	name, prefix, region string
	parameters           url.Values
	credentials          *credentials
	client               *s3.Client
	checksums            checksumSupport
	keepsVersions        atomic.Bool
	// forRoute is set if the URL is replication.route.url.
	forRoute bool
	// session is nil except for a directory bucket.
	session *transfer.Renewed[expressSession]
}

type s3Option = func(*s3.Options)

// Open is the objectstore.Opener of s3:// URLs.
func Open(u *url.URL, clock host.Clock, forRoute bool) (host.Bucket, error) {
	query, err := s3Parameters(u)
	if err == nil && isExpress(u.Host) {
		err = checkExpress(query, forRoute)
	}
	if err != nil {
		return nil, err
	}
	requests := transfer.NewRequests(clock, &transfer.Network)
	keys, err := newCredentials(requests.Lifetime, func() (aws.Config, error) {
		return config.LoadDefaultConfig(context.Background(), config.WithRegion(query.Get("region")),
			config.WithDefaultRegion("us-east-1"), config.WithSharedConfigProfile(query.Get("profile")),
			config.WithHTTPClient(newHTTPClient()), config.WithLogger(logging.Nop{}))
	})
	if err != nil {
		return nil, err
	}
	c := keys.config
	c.HTTPClient = transfer.ProgressClient{Next: c.HTTPClient}
	client := s3.NewFromConfig(c, func(o *s3.Options) {
		if query.Has("endpoint") {
			o.BaseEndpoint = aws.String(query.Get("endpoint"))
		}
		o.UsePathStyle = query.Get("path-style") == "true" || (!query.Has("path-style") && o.BaseEndpoint != nil)
		o.Retryer, o.RetryMaxAttempts = aws.NopRetryer{}, 0
		o.RequestChecksumCalculation, o.ResponseChecksumValidation = aws.RequestChecksumCalculationWhenRequired, aws.ResponseChecksumValidationWhenRequired
		o.ContinueHeaderThresholdBytes = -1
		o.APIOptions = append(o.APIOptions, signPortably)
	})
	b := &s3Bucket{Requests: requests, name: u.Host, region: c.Region,
		parameters: query, credentials: keys, client: client, forRoute: forRoute}
	if isExpress(b.name) && !aws.ToBool(client.Options().DisableS3ExpressSessionAuth) {
		b.session = &transfer.Renewed[expressSession]{Lifetime: b.Lifetime, Fetch: b.createSession}
	}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		b.prefix = prefix + "/"
	}
	return b, nil
}

func (b *s3Bucket) Close() { b.Cancel() }

// do sends a request, and reduces its error to the cause.
func (b *s3Bucket) do(action string, deadline host.Instant, request func(context.Context, s3Option) error) error {
	ctx, cancel := b.Begin(deadline)
	defer cancel()
	provider := b.credentials.provider()
	keys, err := provider.Retrieve(ctx)
	if err != nil {
		return err
	}
	issued := keys
	if b.session != nil {
		err = b.inSession(ctx, &keys, request)
	} else {
		fixed := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return issued, nil })
		err = request(ctx, func(o *s3.Options) { o.Credentials = fixed })
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("the object store is unreachable: %w", context.Cause(ctx))
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("the object store is unreachable: %w", failed.Err)
	}
	if errors.Is(err, transfer.ErrIncompleteListing) {
		return transfer.ErrIncompleteListing
	}
	if errors.Is(err, transfer.ErrForeignResponse) {
		return transfer.ErrForeignResponse
	}
	response := parseError(err, keys)
	if response == nil {
		return err
	}
	if response.Expired() {
		provider.discard(issued)
	}
	err = b.explain(action, response)
	if errors.Is(err, host.ErrBucketRefused) && b.credentials.provider() != provider {
		return fmt.Errorf("the credentials changed during the request: %v", response) // a retry has the new ones
	}
	return err
}

func (b *s3Bucket) Get(name string, position int64, into []byte, deadline host.Instant) (n int, err error) {
	q := &s3.GetObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + name)}
	q.Range = aws.String(transfer.RangeHeader(position, into))
	err = b.do("GetObject and s3:ListBucket", deadline, func(ctx context.Context, signed s3Option) error {
		a, err := b.client.GetObject(ctx, q, signed)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		response := awsmiddleware.GetRawResponse(a.ResultMetadata).(*smithyhttp.Response)
		n, err = transfer.ReadRangeBody(response.Response, a.Body, position, into)
		return err
	})
	if e, ok := errors.AsType[*transfer.StoreError](err); ok && e.Status == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil // the object ends before the range
	}
	return n, err
}

func (b *s3Bucket) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	return b.SortedListing(b, prefix, after, deadline)
}

// ListPage implements bucketio.Pager. The objects of archive classes count as unreadable even if they are restored for
// a while. A listing does not show the archive tiers of Intelligent-Tiering.
func (b *s3Bucket) ListPage(q bucketio.Query, deadline host.Instant) (bucketio.Page, error) {
	prefix := b.prefix + q.Prefix
	in := &s3.ListObjectsV2Input{Bucket: &b.name, Prefix: &prefix}
	if isExpress(b.name) { // it lists only whole directories
		dir, _ := path.Split(prefix)
		in.Prefix = &dir
	}
	if q.Token != "" {
		in.ContinuationToken = &q.Token
	}
	if q.Limit > 0 {
		in.MaxKeys = &q.Limit
	}
	var a *s3.ListObjectsV2Output
	err := b.do("ListBucket", deadline, func(ctx context.Context, signed s3Option) (err error) {
		a, err = b.client.ListObjectsV2(ctx, in, signed)
		return err
	})
	if errors.Is(err, host.ErrNotExist) {
		err = fmt.Errorf("%w: it responds to a listing with NoSuchKey: endpoint= must not include the bucket's name",
			host.ErrBucketRefused)
	}
	if err != nil {
		return bucketio.Page{}, err
	}
	var objects []host.Object
	for _, o := range a.Contents {
		if o.Key == nil || o.Size == nil {
			return bucketio.Page{}, transfer.ErrIncompleteListing
		}
		archived := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
		sibling := isExpress(b.name) && !strings.HasPrefix(*o.Key, prefix)
		if sibling || (archived && q.Readable) {
			continue
		}
		objects = append(objects, host.Object{Name: *o.Key, Size: *o.Size})
	}
	token := aws.ToString(a.NextContinuationToken)
	truncated := token != ""
	if a.IsTruncated != nil { // some stores omit it on the last page
		truncated = *a.IsTruncated
	}
	return transfer.NewPage(b.prefix, objects, truncated, token)
}

func (b *s3Bucket) Delete(name string, deadline host.Instant) error {
	err := b.do("DeleteObject", deadline, func(ctx context.Context, signed s3Option) error {
		a, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + name)}, signed)
		if err == nil { // while versioning is suspended, a marker with the version "null" replaces the object
			b.keepsVersions.Store(aws.ToBool(a.DeleteMarker) && aws.ToString(a.VersionId) != "null")
		}
		return err
	})
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	return err
}

// KeepsVersions implements host.VersionedBucket.
func (b *s3Bucket) KeepsVersions() bool { return b.keepsVersions.Load() }
