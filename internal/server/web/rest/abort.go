package rest

import (
	"net/http"
	"time"
)

// abortDelay lets a client read a response before the connection closes. With a part of the request unread, closing
// resets the connection, which discards what the client has not read.
const abortDelay = time.Second

// AbortUpload reports a failure after the status 200 has been sent, and does not return. It sends all that was written,
// since the client must learn which records are stored, but omits the end of the response.
func AbortUpload(w http.ResponseWriter, bodyRead bool) {
	if http.NewResponseController(w).Flush() == nil && !bodyRead {
		time.Sleep(abortDelay)
	}
	panic(http.ErrAbortHandler)
}
