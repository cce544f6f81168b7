package s3store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/base/crc"
	"millrace/node/host"
)

// checksumSupport is what the responses of a store have shown about checksums.
type checksumSupport struct {
	// required: it has rejected a PUT without one.
	required atomic.Bool
	// probed: a PUT with a wrong one is in flight, or was conclusive. verified: the store has rejected that PUT.
	probed, verified atomic.Bool
}

// putRequest is one PUT.
type putRequest struct {
	name     string
	data     []byte
	ifAbsent bool
	// standard overrides the storage class of the URL.
	standard bool
	// checksum is the algorithm, or empty.
	checksum      string
	wrongChecksum bool
}

// unsignedPayload skips the SHA-256 of an upload over HTTP, as the SDK does over HTTPS. An upload is verified by
// another checksum, or by reading it back.
var unsignedPayload = s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)

func (b *s3Bucket) checksumAlgorithm() string {
	if isExpress(b.name) { // it has no MD5
		return "crc32c"
	}
	if !b.parameters.Has("checksum") && (b.parameters.Get("read-back") == "auto" || b.checksums.required.Load()) {
		return "md5"
	}
	return b.parameters.Get("checksum")
}

func (b *s3Bucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	return b.putAdapting(putRequest{name: name, data: data, ifAbsent: ifAbsent}, deadline)
}

// PutTemporary implements host.TemporaryBucket. A class in the route's own URL was chosen for these objects, so it applies.
func (b *s3Bucket) PutTemporary(name string, data []byte, deadline host.Instant) error {
	return b.putAdapting(putRequest{name: name, data: data, standard: !b.forRoute}, deadline)
}

// putAdapting repeats a PUT in the form that the store accepts.
func (b *s3Bucket) putAdapting(p putRequest, deadline host.Instant) error {
	timeout := deadline.Sub(b.Clock.Now())
	p.checksum = b.checksumAlgorithm()
	for {
		err := b.put(p, b.Clock.Now().Add(timeout))
		switch e, ok := errors.AsType[*transfer.StoreError](err); {
		case ok && p.checksum == "" && e.NeedsChecksum():
			b.checksums.required.Store(true)
			p.checksum = "md5"
		case ok && p.ifAbsent && e.InvalidRequest():
			p.ifAbsent = false
		default:
			return err
		}
	}
}

// PutVerified implements host.VerifyingBucket. Some stores ignore checksums, so the first upload has a wrong one.
// Its name and data are the real ones: a store that accepts it is left with no extra object.
func (b *s3Bucket) PutVerified(name string, data []byte, deadline host.Instant) (bool, error) {
	timeout := deadline.Sub(b.Clock.Now())
	if b.parameters.Get("read-back") == "auto" && b.checksums.probed.CompareAndSwap(false, true) {
		err := b.put(putRequest{name: name, data: data, checksum: b.checksumAlgorithm(), wrongChecksum: true}, deadline)
		switch e, ok := errors.AsType[*transfer.StoreError](err); {
		case err == nil:
			return false, nil
		case ok && e.WrongChecksum():
			b.checksums.verified.Store(true)
		case ok && e.InvalidRequest(): // it proves nothing, and another probe would get the same response
		default:
			defer b.checksums.probed.Store(false)
			if !ok { // no response, or throttling; any other error may be due to the probe, so the upload is tried
				return false, err
			}
		}
	}
	err := b.Put(name, data, false, b.Clock.Now().Add(timeout))
	return err == nil && b.checksums.verified.Load(), err
}

func (b *s3Bucket) put(p putRequest, deadline host.Instant) error {
	body, end := transfer.Lend(p.data)
	defer end()
	q := &s3.PutObjectInput{
		Bucket: &b.name, Key: aws.String(b.prefix + p.name), Body: body, ContentLength: aws.Int64(body.Size()),
		ServerSideEncryption: types.ServerSideEncryption(b.parameters.Get("sse")),
		StorageClass:         types.StorageClass(b.parameters.Get("storage-class")),
	}
	if p.standard && q.StorageClass != "" { // without a class in the URL, the store may not know the header
		q.StorageClass = types.StorageClassStandard
	}
	if key := b.parameters.Get("sse-kms-key-id"); key != "" {
		q.SSEKMSKeyId = &key
	}
	if p.ifAbsent {
		q.IfNoneMatch = aws.String("*")
	}
	switch p.checksum {
	case "md5":
		sum := md5.Sum(p.data)
		q.ContentMD5 = p.header(sum[:])
	case "crc32c":
		q.ChecksumCRC32C = p.header(binary.BigEndian.AppendUint32(nil, crc.Checksum(p.data)))
	}
	return b.do("PutObject", deadline, func(ctx context.Context, signed s3Option) error {
		_, err := b.client.PutObject(ctx, q, signed, unsignedPayload)
		return err
	})
}

func (p putRequest) header(sum []byte) *string {
	if p.wrongChecksum {
		sum[0] ^= 1
	}
	return aws.String(base64.StdEncoding.EncodeToString(sum))
}
