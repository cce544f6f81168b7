package gcsstore

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/base/crc"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

const (
	// gcsCondition with the value 0 makes a PUT conditional. Google applies If-None-Match only to reads.
	gcsCondition = "X-Goog-If-Generation-Match"
	// maxGCSPage is enough for a page of the longest names, fully escaped.
	maxGCSPage = 8 << 20
)

// gcsBucket is a prefix of a bucket of Google Cloud Storage, which it reaches by the XML API.
type gcsBucket struct {
	transfer.Requests
	endpoint, name, prefix string
	parameters             url.Values
	identity               googleIdentity
	token                  *transfer.Renewed[string]
	client                 *http.Client
}

// Open is the objectstore.Opener of gs:// URLs.
func Open(u *url.URL, clock host.Clock, _ bool) (host.Bucket, error) {
	query, err := gcsParameters(u)
	if err != nil {
		return nil, err
	}
	b := &gcsBucket{Requests: transfer.NewRequests(clock, &transfer.Network), name: u.Host, parameters: query,
		identity: findGoogleIdentity(), client: newGCSClient()}
	b.endpoint = strings.TrimSuffix(cmp.Or(query.Get("endpoint"), "https://storage.googleapis.com"), "/")
	b.token = &transfer.Renewed[string]{Lifetime: b.Lifetime, Fetch: b.identity.fetch}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		b.prefix = prefix + "/"
	}
	return b, nil
}

func (b *gcsBucket) Close() {
	b.Cancel()
	b.client.CloseIdleConnections()
}

func (b *gcsBucket) objectRequest(method, name, permission string) gcsRequest {
	return gcsRequest{method: method, path: "/" + b.name + "/" + b.prefix + name, header: http.Header{}, permission: permission}
}

// upload returns an unconditional PUT. An empty class is the bucket's default.
func (b *gcsBucket) upload(name string, data []byte, class string) gcsRequest {
	q := b.objectRequest(http.MethodPut, name, "storage.objects.create and storage.objects.delete")
	q.body = data
	q.header.Set("X-Goog-Hash", "crc32c="+base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc.Checksum(data))))
	q.header.Set("Cache-Control", "no-store") // Google may otherwise serve an old version of a public object for an hour
	if class != "" {
		q.header.Set("X-Goog-Storage-Class", class)
	}
	if key := b.parameters.Get("kms-key"); key != "" {
		q.header.Set("X-Goog-Encryption-Kms-Key-Name", key)
	}
	return q
}

func (b *gcsBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	return b.put(b.upload(name, data, b.parameters.Get("storage-class")), ifAbsent, deadline)
}

// PutStandard is Put in the standard class. It names the class, because the bucket's default may be another.
func (b *gcsBucket) PutStandard(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	return b.put(b.upload(name, data, "STANDARD"), ifAbsent, deadline)
}

func (b *gcsBucket) put(q gcsRequest, ifAbsent bool, deadline host.Instant) error {
	if ifAbsent {
		q.header.Set(gcsCondition, "0")
	}
	return b.do(q, deadline)
}

// PutTemporary implements host.TemporaryBucket.
func (b *gcsBucket) PutTemporary(name string, data []byte, deadline host.Instant) error {
	return b.PutStandard(name, data, false, deadline)
}

// PutVerified implements host.VerifyingBucket. The evidence is the stored object's checksum in the response.
func (b *gcsBucket) PutVerified(name string, data []byte, deadline host.Instant) (verified bool, err error) {
	q := b.upload(name, data, b.parameters.Get("storage-class"))
	q.read = func(r *http.Response) error {
		verified = strings.Contains(strings.Join(r.Header.Values("X-Goog-Hash"), ","), q.header.Get("X-Goog-Hash"))
		return nil
	}
	err = b.do(q, deadline)
	return verified && b.parameters.Get("read-back") == "auto", err
}

func (b *gcsBucket) Get(name string, position int64, into []byte, deadline host.Instant) (n int, err error) {
	q := b.objectRequest(http.MethodGet, name, "storage.objects.get")
	q.header.Set("Range", transfer.RangeHeader(position, into))
	q.read = func(r *http.Response) (err error) {
		n, err = transfer.ReadRangeBody(r, r.Body, position, into)
		return err
	}
	err = b.do(q, deadline)
	if e, ok := errors.AsType[*transfer.StoreError](err); ok && e.Status == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil // the object ends before the range
	}
	return n, err
}

func (b *gcsBucket) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	return b.SortedListing(b, prefix, after, deadline)
}

// ListPage implements bucketio.Pager.
func (b *gcsBucket) ListPage(page bucketio.Query, deadline host.Instant) (bucketio.Page, error) {
	query := url.Values{"list-type": {"2"}, "prefix": {b.prefix + page.Prefix}}
	if page.Token != "" {
		query.Set("continuation-token", page.Token)
	}
	if page.Limit > 0 {
		query.Set("max-keys", fmt.Sprint(page.Limit))
	}
	var result struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []struct {
			Key  string
			Size *int64
		}
		IsTruncated           *bool
		NextContinuationToken string
	}
	q := gcsRequest{method: http.MethodGet, path: "/" + b.name, query: query, permission: "storage.objects.list"}
	q.read = func(r *http.Response) error {
		if err := xml.NewDecoder(io.LimitReader(r.Body, maxGCSPage)).Decode(&result); err != nil {
			return fmt.Errorf("%w: %.200s", transfer.ErrIncompleteListing, err.Error())
		}
		return nil
	}
	if err := b.do(q, deadline); err != nil {
		return bucketio.Page{}, err
	}
	if result.IsTruncated == nil {
		return bucketio.Page{}, transfer.ErrIncompleteListing
	}
	var objects []host.Object
	for _, o := range result.Contents {
		if o.Key == "" || o.Size == nil {
			return bucketio.Page{}, transfer.ErrIncompleteListing
		}
		objects = append(objects, host.Object{Name: o.Key, Size: *o.Size})
	}
	return transfer.NewPage(b.prefix, objects, *result.IsTruncated, result.NextContinuationToken)
}

func (b *gcsBucket) Delete(name string, deadline host.Instant) error {
	err := b.do(b.objectRequest(http.MethodDelete, name, "storage.objects.delete"), deadline)
	if errors.Is(err, host.ErrNotExist) {
		return nil
	}
	return err
}

// DeletionPolicy returns how long the bucket keeps soft-deleted objects, and whether it keeps old versions. Only the
// JSON API shows the former.
func (b *gcsBucket) DeletionPolicy(deadline host.Instant) (softDeletion time.Duration, versions bool, err error) {
	var bucket struct {
		SoftDeletePolicy struct {
			Seconds uint32 `json:"retentionDurationSeconds,string"`
		}
		Versioning struct{ Enabled bool }
	}
	q := gcsRequest{method: http.MethodGet, path: "/storage/v1/b/" + b.name, permission: "storage.buckets.get"}
	q.query = url.Values{"fields": {"softDeletePolicy,versioning"}}
	q.read = func(r *http.Response) error {
		return json.NewDecoder(io.LimitReader(r.Body, maxGoogleDocument)).Decode(&bucket)
	}
	err = b.do(q, deadline)
	if e, ok := errors.AsType[*transfer.StoreError](err); ok && e.Status == http.StatusForbidden {
		return 0, false, fmt.Errorf("it is on by default, and the identity lacks %s", q.permission)
	}
	return time.Duration(bucket.SoftDeletePolicy.Seconds) * time.Second, bucket.Versioning.Enabled, err
}
