package transfer

import (
	"errors"
	"io"
	"net/http"
	"strings"
)

// ErrForeignResponse is for a response that seems to succeed, but that something in front of the store has sent, such
// as a gateway's maintenance page. It proves nothing about an object, and is transient like an outage.
var ErrForeignResponse = errors.New("the response is not that of an object store: a proxy or gateway may have sent it")

// isWebPage reports whether a response has a type that none of Millrace's objects has.
func isWebPage(h http.Header) bool { return strings.HasPrefix(h.Get("Content-Type"), "text/html") }

// describesObject reports whether a response has the headers of a stored object.
func describesObject(h http.Header) bool {
	return !isWebPage(h) && (h.Get("ETag") != "" || h.Get("Content-Range") != "")
}

// CheckOrigin returns ErrForeignResponse if a response would be taken for a finished write, or for the end of an
// object, although it is a page. Downloads and listings are checked where they are read.
func CheckOrigin(method string, r *http.Response) error {
	write := method == http.MethodPut || method == http.MethodDelete
	switch {
	case r.StatusCode == http.StatusRequestedRangeNotSatisfiable && isWebPage(r.Header):
		return ErrForeignResponse
	case write && r.StatusCode/100 == 2 && !describesObject(r.Header):
		// Stores confirm a write without a body. The type alone is no sign, since some call an empty body HTML.
		if n, _ := io.ReadFull(r.Body, make([]byte, 1)); n > 0 {
			return ErrForeignResponse
		}
	}
	return nil
}
