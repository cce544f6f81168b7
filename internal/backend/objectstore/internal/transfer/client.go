package transfer

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"strings"
)

// ProgressClient sends signed requests, reports the progress of both bodies, and checks who has responded.
type ProgressClient struct {
	Next interface {
		Do(*http.Request) (*http.Response, error)
	}
}

// Do implements the HTTP clients of the SDKs.
func (c ProgressClient) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept-Encoding", "identity") // the S3 driver removes it to sign; without it net/http asks for gzip
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = WithProgress(r.Context(), r.Body)
	}
	response, err := c.Next.Do(r)
	if err != nil {
		return response, err
	}
	response.Body = WithProgress(r.Context(), response.Body)
	err = CheckOrigin(r.Method, response)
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
	return ErrIncompleteListing
}
