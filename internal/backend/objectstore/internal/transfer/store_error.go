package transfer

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/human"
)

// StoreError is an error response. Its texts are safe to log.
type StoreError struct {
	Status                int
	Code, Message, Region string
	RetryAfter            time.Duration
}

func (e *StoreError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("HTTP %d, %s: %s", e.Status, e.Code, e.Message), ": ")
}

// Sanitize returns one line without secrets, long enough for a denial that names a role and a KMS key.
func Sanitize(text string, secrets ...string) string {
	for _, secret := range secrets {
		if len(secret) >= 8 { // a shorter one would match ordinary words
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return fmt.Sprintf("%.600s", human.OneLine(text))
}

// ParseRetryAfter returns the delay that a response asks for, or 0.
func ParseRetryAfter(h http.Header) time.Duration {
	if seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	at, err := http.ParseTime(h.Get("Retry-After"))
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date")) // the store's clock may differ
	if err != nil {
		now = time.Now()
	}
	return max(at.Sub(now), 0)
}

// Mentions reports whether the code or the message has a word, which is given in lower case.
func (e *StoreError) Mentions(word string) bool {
	return strings.Contains(strings.ToLower(e.Code+" "+e.Message), word)
}

// Throttled reports whether the store asks for fewer requests.
func (e *StoreError) Throttled() bool {
	return e.Status == http.StatusServiceUnavailable || e.Status == http.StatusTooManyRequests ||
		e.Code == "SlowDown" || strings.Contains(e.Code, "Throttl")
}

// Expired reports whether the credentials of the request have expired.
func (e *StoreError) Expired() bool {
	return e.Code == "ExpiredToken" || e.Code == "TokenRefreshRequired"
}

// Full recognizes an exceeded quota or capacity. Amazon has neither, so each store has its own response.
func (e *StoreError) Full() bool {
	if e.Status == http.StatusInsufficientStorage {
		return true
	}
	signs := []string{"quotaexceeded", "quota exceeded", "quota is reached", "storage cap exceeded"}
	return !e.Throttled() && slices.ContainsFunc(signs, e.Mentions)
}

// WrongChecksum reports a mismatch. Some stores use InvalidDigest for it, which at Amazon means a malformed header.
func (e *StoreError) WrongChecksum() bool {
	return e.Code == "BadDigest" || e.Code == "InvalidDigest" || e.Code == "XAmzContentChecksumMismatch"
}

// NeedsChecksum recognizes the response of a bucket with Object Lock to a PUT without a checksum.
func (e *StoreError) NeedsChecksum() bool {
	return e.Status == http.StatusBadRequest && (e.Mentions("content-md5") || e.Mentions("contentmd5"))
}

// InvalidRequest reports whether the store objects to the request itself, and not to one transmission of it.
func (e *StoreError) InvalidRequest() bool {
	transient := e.Throttled() || e.Expired() || e.WrongChecksum() || e.Code == "RequestTimeout" || e.Code == "IncompleteBody"
	return e.Status == http.StatusNotImplemented || (e.Status == http.StatusBadRequest && !transient && !e.Full())
}

// Refusal reports whether an operator has to act. An unknown 400 may come from a broken connection to a proxy.
func (e *StoreError) Refusal() bool {
	if e.Status == http.StatusBadRequest {
		return e.InvalidRequest() && (strings.HasPrefix(e.Code, "Invalid") || e.Mentions("kms"))
	}
	return slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMethodNotAllowed, http.StatusNotImplemented}, e.Status)
}
