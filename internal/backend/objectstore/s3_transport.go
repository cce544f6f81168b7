//go:build !wasip1

package objectstore

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

func newHTTPClient() *awshttp.BuildableClient {
	return awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.MaxIdleConnsPerHost = 64
		t.TLSHandshakeTimeout = time.Minute // a handshake shares the link with uploads
	}).WithDialerOptions(func(d *net.Dialer) { d.Control = limitUnsent })
}

// progressClient sends signed requests, reports the progress of both bodies, and checks who has responded.
type progressClient struct{ next aws.HTTPClient }

func (c progressClient) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept-Encoding", "identity") // removed by signPortably; without it net/http asks for gzip
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = withProgress(r.Context(), r.Body)
	}
	response, err := c.next.Do(r)
	if err != nil {
		return response, err
	}
	response.Body = withProgress(r.Context(), response.Body)
	err = checkOrigin(r.Method, response)
	if err == nil && response.StatusCode/100 == 2 && r.URL.Query().Has("list-type") {
		err = checkListingRoot(response)
	}
	if err != nil {
		response.Body.Close()
		return nil, err
	}
	return response, nil
}

// maxListingProlog limits the bytes before the end of a listing's first tag.
const maxListingProlog = 4 << 10

// checkListingRoot fails unless a response begins like a listing, and leaves its body to be read. The SDK takes any
// XML for an empty listing, such as a proxy's page, and an empty body too.
func checkListingRoot(r *http.Response) error {
	var begun bytes.Buffer
	decoder := xml.NewDecoder(io.TeeReader(io.LimitReader(r.Body, maxListingProlog), &begun))
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		root, ok := token.(xml.StartElement)
		if !ok {
			continue
		}
		// S3 calls it ListBucketResult, and some stores name it after the request.
		if name := root.Name.Local; !strings.HasPrefix(name, "ListBucket") && !strings.HasPrefix(name, "ListObjects") {
			break
		}
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(&begun, r.Body), r.Body}
		return nil
	}
	return errIncompleteListing
}

// signPortably keeps the SDK's additions out of the signature. Google Cloud Storage and some proxies change
// Accept-Encoding before it is verified, and the others are not part of the S3 API.
func signPortably(stack *middleware.Stack) error {
	strip := func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler,
	) (middleware.FinalizeOutput, middleware.Metadata, error) {
		if r, ok := in.Request.(*smithyhttp.Request); ok {
			for _, name := range []string{"Accept-Encoding", "Amz-Sdk-Invocation-Id", "Amz-Sdk-Request"} {
				r.Header.Del(name)
			}
			query := r.URL.Query()
			query.Del("x-id")
			r.URL.RawQuery = query.Encode()
		}
		return next.HandleFinalize(ctx, in)
	}
	return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("SignPortably", strip), "Signing", middleware.Before)
}
