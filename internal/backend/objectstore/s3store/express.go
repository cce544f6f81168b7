package s3store

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// sessionLifetime is fixed by Amazon. Using it instead of a session's expiry time avoids comparing two clocks.
const sessionLifetime = 5 * time.Minute

// isExpress reports whether a name is that of a directory bucket (S3 Express One Zone), or of an access point to one.
func isExpress(bucket string) bool {
	return strings.HasSuffix(bucket, "--x-s3") || strings.HasSuffix(bucket, "--xa-s3")
}

// checkExpress refuses what a directory bucket cannot do.
func checkExpress(query url.Values, forRoute bool) error {
	if !forRoute {
		return errors.New("directory buckets (S3 Express One Zone) cannot list objects in order, and are stored in one zone: " +
			"only replication.route.url accepts them, so use a general purpose bucket")
	}
	for _, unsupported := range []string{"checksum=md5", "path-style=true", "sse=aws:kms:dsse"} {
		if name, value, _ := strings.Cut(unsupported, "="); query.Get(name) == value {
			return errors.New("directory buckets do not support " + unsupported)
		}
	}
	if query.Has("storage-class") && query.Get("storage-class") != "EXPRESS_ONEZONE" {
		return errors.New("a directory bucket has one storage class: remove storage-class")
	}
	return nil
}

// expressSession has the keys that sign the requests to a directory bucket. The SDK can manage them too, but it ends
// a renewal with the request that began it, and reduces a refusal to text.
type expressSession aws.Credentials

// Retrieve implements s3.ExpressCredentialsProvider.
func (s expressSession) Retrieve(context.Context, string) (aws.Credentials, error) {
	return aws.Credentials(s), nil
}

func (b *s3Bucket) createSession(ctx context.Context) (session expressSession, expires time.Time, _ error) {
	expires = time.Now().Add(sessionLifetime)
	a, err := b.client.CreateSession(ctx, &s3.CreateSessionInput{Bucket: &b.name}, func(o *s3.Options) { o.Credentials = b.credentials.provider() })
	if err != nil {
		return session, expires, err
	}
	if a.Credentials == nil {
		return session, expires, errors.New("the response to CreateSession has no credentials")
	}
	session.AccessKeyID = aws.ToString(a.Credentials.AccessKeyId)
	session.SecretAccessKey = aws.ToString(a.Credentials.SecretAccessKey)
	session.SessionToken = aws.ToString(a.Credentials.SessionToken)
	return session, expires, nil
}

// inSession sends a request to a directory bucket. It replaces keys with those that have signed it.
func (b *s3Bucket) inSession(ctx context.Context, keys *aws.Credentials, request func(context.Context, s3Option) error) error {
	session, err := b.session.Get(ctx)
	if err != nil {
		return err
	}
	*keys = aws.Credentials(session)
	err = request(ctx, func(o *s3.Options) { o.ExpressCredentials = session })
	if e := parseError(err, *keys); e != nil && (e.Expired() || e.Status == http.StatusForbidden) {
		b.session.Discard(session) // a session keeps the permissions that it began with
	}
	return err
}
