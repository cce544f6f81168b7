package s3store

import (
	"context"
	"net"
	"net/http"
	"time"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"millrace/internal/backend/objectstore/internal/transfer"
)

func newHTTPClient() *awshttp.BuildableClient {
	return awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.MaxIdleConnsPerHost = 64
		t.TLSHandshakeTimeout = time.Minute // a handshake shares the link with uploads
	}).WithDialerOptions(func(d *net.Dialer) { d.Control = transfer.LimitUnsent })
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
