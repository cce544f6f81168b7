package s3store

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

const shortDeadline = host.Instant(10 * time.Second)

// slowStore is an HTTP client for synctest's clock. It transfers a KiB a second, and responds after a delay.
type slowStore struct{ delay time.Duration }

type slowBody struct{ ctx context.Context }

func (b slowBody) Read(p []byte) (int, error) {
	return min(len(p), 1024), storetest.Pause(b.ctx, time.Second)
}

func (s slowStore) Do(r *http.Request) (*http.Response, error) {
	for range r.ContentLength >> 10 {
		if _, err := io.CopyN(io.Discard, r.Body, 1024); err != nil || storetest.Pause(r.Context(), time.Second) != nil {
			return nil, io.ErrUnexpectedEOF
		}
	}
	if err := storetest.Pause(r.Context(), s.delay); err != nil {
		return nil, err
	}
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	if r.Method == http.MethodGet {
		response.StatusCode = http.StatusPartialContent
		response.Body = io.NopCloser(slowBody{r.Context()})
	}
	return response, nil
}

func openSlow(t *testing.T, delay time.Duration) host.Bucket {
	b := storetest.Open(t, "s3://logs?endpoint=http://store.invalid").(*s3Bucket)
	o := b.client.Options()
	client := o.HTTPClient.(transfer.ProgressClient)
	client.Next = slowStore{delay}
	o.HTTPClient = client
	b.client, b.Requests = s3.New(o), transfer.NewRequests(storetest.StoppedClock{}, new(transfer.Link))
	return b
}

func TestSlowTransfersFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := make([]byte, 600<<10)
		must(t, openSlow(t, 40*time.Second).Put("x", data, false, shortDeadline)) // buffers drain for 40 s
		if n, err := openSlow(t, 0).Get("x", 0, data, shortDeadline); n != len(data) || err != nil {
			t.Errorf("got %d bytes, %v, want %d", n, err, len(data))
		}
	})
}

func TestSmallRequestBesideSlowUploads(t *testing.T) {
	for _, c := range []struct {
		uploads     int
		delay, took time.Duration
		want        error
	}{
		{0, 30 * time.Second, 10 * time.Second, context.DeadlineExceeded},
		{8, 30 * time.Second, 30 * time.Second, nil},
		{8, time.Hour, time.Minute, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, began := openSlow(t, c.delay), time.Now()
			var uploads sync.WaitGroup
			for range c.uploads {
				uploads.Go(func() {
					if err := b.Put("x", make([]byte, 200<<10), false, shortDeadline); !errors.Is(err, c.want) {
						t.Errorf("upload: got %v, want %v", err, c.want)
					}
				})
			}
			if err := b.Delete("y", shortDeadline); !errors.Is(err, c.want) || time.Since(began) != c.took {
				t.Errorf("beside %d uploads: got %v after %v, want %v after %v", c.uploads, err, time.Since(began), c.want, c.took)
			}
			uploads.Wait()
		})
	}
}
