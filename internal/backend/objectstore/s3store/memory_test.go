package s3store

import (
	"bytes"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

const expressBucket = "logs--use1-az4--x-s3"

// memoryS3 is a bucket that follows Amazon's documentation. Under the name expressBucket it is a directory bucket.
type memoryS3 struct {
	mu      sync.Mutex
	objects map[string][]byte
	// session is the number of the only valid session.
	session int
	// maxObjects, if not 0, is a quota.
	maxObjects int
}

func newMemoryS3() *memoryS3 { return &memoryS3{objects: map[string][]byte{}} }

func (s *memoryS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	if bucket == expressBucket && s.serveExpress(w, r) {
		return
	}
	switch data, exists := s.objects[key]; {
	case key == "":
		s.list(w, r.URL.Query(), bucket == expressBucket)
	case r.Method == http.MethodPut && exists && r.Header.Get("If-None-Match") == "*":
		refuse(w, 412, "PreconditionFailed", "")
	case r.Method == http.MethodPut && s.maxObjects > 0 && len(s.objects) >= s.maxObjects:
		refuse(w, 400, "XMinioAdminBucketQuotaExceeded", "Bucket quota exceeded")
	case r.Method == http.MethodPut:
		s.objects[key] = body
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		refuse(w, 404, "NoSuchKey", "")
	case len(data) == 0:
		refuse(w, 416, "InvalidRange", "")
	default:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	}
}

// serveExpress creates sessions, and refuses what a directory bucket does. It reports whether it has responded.
func (s *memoryS3) serveExpress(w http.ResponseWriter, r *http.Request) bool {
	query, signature := r.URL.Query(), r.Header.Get("Authorization")
	switch {
	case !strings.Contains(signature, "/s3express/aws4_request"):
		refuse(w, 400, "AuthorizationHeaderMalformed", "")
	case query.Has("session") && strings.Contains(signature, "Credential=id/"):
		s.session++
		fmt.Fprintf(w, "<CreateSessionResult><Credentials><AccessKeyId>session</AccessKeyId><SecretAccessKey>dummy</SecretAccessKey>"+
			"<SessionToken>%d</SessionToken><Expiration>%s</Expiration></Credentials></CreateSessionResult>",
			s.session, time.Now().Add(5*time.Minute).UTC().Format(time.RFC3339))
	case !strings.Contains(signature, "Credential=session/"):
		refuse(w, 403, "AccessDenied", "")
	case r.Header.Get("X-Amz-S3session-Token") != fmt.Sprint(s.session):
		refuse(w, 400, "ExpiredToken", "")
	case query.Has("start-after") || r.Header.Get("Content-MD5") != "":
		refuse(w, 501, "NotImplemented", "")
	case query.Get("prefix") != "" && !strings.HasSuffix(query.Get("prefix"), "/"):
		refuse(w, 400, "InvalidRequest", "the prefix does not end in a delimiter")
	case r.Header.Get("X-Amz-Storage-Class") == "STANDARD":
		refuse(w, 400, "InvalidStorageClass", "")
	default:
		return false
	}
	return true
}

// list sends an empty page first, as a bucket with many delete markers may, and then three objects at a time.
func (s *memoryS3) list(w io.Writer, query url.Values, unordered bool) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(key string) bool {
		return !strings.HasPrefix(key, query.Get("prefix"))
	})
	if unordered {
		slices.Reverse(keys)
	}
	count, next := 0, "after:"
	if last, continued := strings.CutPrefix(query.Get("continuation-token"), next); continued {
		keys = slices.DeleteFunc(keys, func(key string) bool {
			return last != "" && (key == last || (key > last) == unordered)
		})
		count = min(3, len(keys))
	}
	if count > 0 {
		next += html.EscapeString(keys[count-1])
	}
	fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%v</IsTruncated>", count < len(keys))
	fmt.Fprintf(w, "<NextContinuationToken>%s</NextContinuationToken>", next)
	for _, key := range keys[:count] {
		fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", html.EscapeString(key), len(s.objects[key]))
	}
	fmt.Fprint(w, "</ListBucketResult>")
}
