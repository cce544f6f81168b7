package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"millrace/internal/human"
	"millrace/node/host"
)

// s3Bucket is a prefix of an S3 bucket.
type s3Bucket struct {
	requests
	name, prefix, region string
	credentials          aws.CredentialsProvider
	client               *s3.Client
}

// s3Parameters validates the query of an s3:// URL.
func s3Parameters(u *url.URL) (url.Values, error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil || u.Host == "" || u.Port() != "" {
		return nil, errors.New("want s3://BUCKET/PREFIX, and for another server than Amazon's ?endpoint=https://HOST:PORT")
	}
	for name := range query {
		switch value := query.Get(name); name {
		case "region", "profile":
		case "endpoint":
			if e, err := url.Parse(value); err != nil || e.Host == "" || e.Scheme != "http" && e.Scheme != "https" {
				return nil, errors.New("endpoint must begin with https:// or http://")
			} else if e.User != nil {
				return nil, errCredentialsInURL
			}
		case "path-style":
			if value != "true" && value != "false" {
				return nil, errors.New("path-style must be true or false")
			}
		default:
			return nil, fmt.Errorf("unknown parameter %q: there are region, endpoint, profile and path-style", name)
		}
	}
	return query, nil
}

func openS3(u *url.URL, clock host.Clock) (host.Bucket, error) {
	query, err := s3Parameters(u)
	if err != nil {
		return nil, err
	}
	transport := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { t.MaxIdleConnsPerHost = 64 })
	c, err := config.LoadDefaultConfig(context.Background(), config.WithRegion(query.Get("region")), config.WithDefaultRegion("us-east-1"),
		config.WithSharedConfigProfile(query.Get("profile")), config.WithHTTPClient(transport), config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, err
	}
	client := s3.NewFromConfig(c, func(o *s3.Options) {
		if query.Has("endpoint") {
			o.BaseEndpoint = aws.String(query.Get("endpoint"))
		}
		o.UsePathStyle = query.Get("path-style") == "true" || !query.Has("path-style") && o.BaseEndpoint != nil
		o.Retryer, o.RetryMaxAttempts = aws.NopRetryer{}, 0
		o.RequestChecksumCalculation, o.ResponseChecksumValidation = aws.RequestChecksumCalculationWhenRequired, aws.ResponseChecksumValidationWhenRequired
		o.ContinueHeaderThresholdBytes = -1
	})
	b := &s3Bucket{requests: newRequests(clock), name: u.Host, region: c.Region, credentials: c.Credentials, client: client}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		b.prefix = prefix + "/"
	}
	return b, nil
}

// unsignedPayload skips the SHA-256 of an upload over HTTP, as the SDK does over HTTPS. The broker reads every upload back.
var unsignedPayload = s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)

func (b *s3Bucket) Close() { b.close() }

// do sends a request, and reduces its error to the cause.
func (b *s3Bucket) do(action string, deadline host.Instant, request func(context.Context) error) error {
	ctx, cancel := b.begin(deadline)
	defer cancel()
	if _, err := b.credentials.Retrieve(ctx); err != nil {
		return fmt.Errorf("%w: no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (%v)", host.ErrBucketRefused, human.RootCause(err))
	}
	err := request(ctx)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("the object store is unreachable: %w", failed.Err)
	}
	response, ok := errors.AsType[*awshttp.ResponseError](err)
	api, coded := errors.AsType[smithy.APIError](err)
	if !ok || !coded {
		return err
	}
	return b.explain(action, response.HTTPStatusCode(), response.Response.Header.Get("X-Amz-Bucket-Region"), api)
}

func (b *s3Bucket) explain(action string, status int, region string, api smithy.APIError) error {
	refused := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", host.ErrBucketRefused, fmt.Sprintf(format, args...))
	}
	switch code, said := api.ErrorCode(), fmt.Sprintf("%.200s", human.OneLine(api.ErrorMessage())); {
	case code == "NoSuchKey":
		return host.ErrNotExist
	case status == http.StatusPreconditionFailed:
		return host.ErrExist
	case status == http.StatusRequestedRangeNotSatisfiable:
		return nil // the object ends before the range

	case code == "NoSuchBucket":
		return refused("the bucket %s does not exist", b.name)
	case region != "" && region != b.region:
		return refused("the bucket is in region %s, not %s: set region= in remote.storage.url", region, b.region)
	case status == http.StatusMovedPermanently || strings.Contains(strings.ToLower(said), "region"):
		return refused("the region %s is wrong: set region= in remote.storage.url (%s)", b.region, said)
	case code == "InvalidAccessKeyId":
		return refused("the access key id is unknown")
	case code == "SignatureDoesNotMatch":
		return refused("the secret access key is wrong")
	case code == "AccessDenied":
		return refused("access denied: the credentials need s3:%s on the bucket %s", action, b.name)
	case status == http.StatusForbidden || status == http.StatusUnauthorized || status == http.StatusNotFound:
		return refused("HTTP %d, %s: %s", status, code, said)
	default:
		return fmt.Errorf("HTTP %d, %s: %s", status, code, said)
	}
}

func (b *s3Bucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	body, end := lend(data)
	defer end()
	q := &s3.PutObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + name), Body: body, ContentLength: aws.Int64(body.Size())}
	if ifAbsent {
		q.IfNoneMatch = aws.String("*")
	}
	unsupported := false
	err := b.do("PutObject", deadline, func(ctx context.Context) error {
		_, err := b.client.PutObject(ctx, q, unsignedPayload)
		if r, ok := errors.AsType[*awshttp.ResponseError](err); ok {
			unsupported = r.HTTPStatusCode() == http.StatusNotImplemented || r.HTTPStatusCode() == http.StatusBadRequest
		}
		return err
	})
	if ifAbsent && unsupported {
		return b.Put(name, data, false, deadline)
	}
	return err
}

func (b *s3Bucket) Get(name string, position int64, into []byte, deadline host.Instant) (n int, err error) {
	q := &s3.GetObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + name), Range: aws.String(fmt.Sprintf("bytes=%d-%d", position, position+int64(len(into))-1))}
	err = b.do("GetObject and s3:ListBucket", deadline, func(ctx context.Context) error {
		a, err := b.client.GetObject(ctx, q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		if a.ContentLength != nil && *a.ContentLength >= 0 {
			into = into[:min(int64(len(into)), *a.ContentLength)]
		}
		if n, err = io.ReadFull(a.Body, into); a.ContentLength == nil && errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		return err
	})
	return n, err
}

func (b *s3Bucket) List(prefix, after string, deadline host.Instant) (page []host.Object, err error) {
	q := &s3.ListObjectsV2Input{Bucket: &b.name, Prefix: aws.String(b.prefix + prefix)}
	if after != "" {
		q.StartAfter = aws.String(b.prefix + after)
	}
	err = b.do("ListBucket", deadline, func(ctx context.Context) error {
		for {
			a, err := b.client.ListObjectsV2(ctx, q)
			if err != nil {
				return err
			}
			for _, o := range a.Contents {
				if name := strings.TrimPrefix(aws.ToString(o.Key), b.prefix); name > after {
					page = append(page, host.Object{Name: name, Size: aws.ToInt64(o.Size)})
				}
			}
			if q.ContinuationToken = a.NextContinuationToken; len(page) > 0 || !aws.ToBool(a.IsTruncated) { // a page may be empty before the end
				return nil
			}
		}
	})
	return page, err
}

func (b *s3Bucket) Delete(name string, deadline host.Instant) error {
	err := b.do("DeleteObject", deadline, func(ctx context.Context) error {
		_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + name)})
		return err
	})
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	return err
}
