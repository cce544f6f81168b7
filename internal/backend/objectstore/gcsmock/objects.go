package gcsmock

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// failure is an error response, with the code of the XML API.
type failure struct {
	status        int
	Code, Message string
	Details       string `xml:",omitempty"`
}

var (
	noSuchKey      = &failure{status: http.StatusNotFound, Code: "NoSuchKey", Message: "There is no such object."}
	notImplemented = &failure{status: http.StatusNotImplemented, Code: "NotImplemented", Message: "The mock lacks this request."}
)

func badRequest(code, message string) *failure {
	return &failure{status: http.StatusBadRequest, Code: code, Message: message}
}

func denied(permission string) *failure {
	return &failure{http.StatusForbidden, "AccessDenied", "Access denied.", account + " does not have " + permission + " access."}
}

func (s *Server) authorize(r *http.Request, bucket, permission string) *failure {
	switch {
	case r.Header.Get("Authorization") == "":
		return &failure{http.StatusForbidden, "AccessDenied", "Access denied.", "The caller is anonymous."}
	case !s.authenticated(r):
		return &failure{status: http.StatusUnauthorized, Code: "AuthenticationRequired", Message: "The token is invalid."}
	case s.buckets[bucket] == nil: // the set of buckets never changes
		return &failure{status: http.StatusNotFound, Code: "NoSuchBucket", Message: "There is no such bucket."}
	case slices.Contains(s.current().Denied, permission):
		return denied(permission)
	}
	return nil
}

func (s *Server) find(r *http.Request, bucket, name string) (Object, *failure) {
	if f := s.authorize(r, bucket, "storage.objects.get"); f != nil {
		return Object{}, f
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o, exists := s.buckets[bucket][name]
	if !exists {
		return o, noSuchKey
	}
	return o, nil
}

func (o Object) describe(h http.Header) {
	sum, _ := base64.StdEncoding.DecodeString(o.md5)
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum))
	h["X-Goog-Hash"] = []string{"crc32c=" + o.crc32c, "md5=" + o.md5}
	h.Set("X-Goog-Generation", fmt.Sprint(o.Generation))
	h.Set("X-Goog-Metageneration", "1")
	h.Set("X-Goog-Stored-Content-Length", fmt.Sprint(len(o.Data)))
	h.Set("X-Goog-Stored-Content-Encoding", "identity")
}

func (s *Server) download(w http.ResponseWriter, r *http.Request, bucket, name string) *failure {
	o, f := s.find(r, bucket, name)
	if f != nil {
		return f
	}
	var first int
	if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &first); err == nil && first >= len(o.Data) {
		return &failure{status: http.StatusRequestedRangeNotSatisfiable, Code: "InvalidRange", Message: "The object ends before the range."}
	}
	o.describe(w.Header())
	w.Header().Set("X-Goog-Storage-Class", o.Class)
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", o.Written, bytes.NewReader(o.Data))
	return nil
}

// receive reads an upload, and compares it with its checksums.
func receive(r *http.Request, defaultClass string) (o Object, _ *failure) {
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return o, badRequest("IncompleteBody", "The body is shorter than Content-Length.")
	}
	o = Object{Data: data, Class: cmp.Or(r.Header.Get("X-Goog-Storage-Class"), defaultClass), KMSKey: r.Header.Get("X-Goog-Encryption-Kms-Key-Name")}
	sum := md5.Sum(data)
	o.md5 = base64.StdEncoding.EncodeToString(sum[:])
	o.crc32c = base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))))
	hashes := strings.Split(strings.Join(r.Header.Values("X-Goog-Hash"), ","), ",")
	for _, hash := range append(hashes, "md5="+cmp.Or(r.Header.Get("Content-MD5"), o.md5)) {
		if !slices.Contains([]string{"", "crc32c=" + o.crc32c, "md5=" + o.md5}, strings.TrimSpace(hash)) {
			return o, badRequest("BadDigest", "The checksum does not match the body.")
		}
	}
	if !slices.Contains([]string{"STANDARD", "NEARLINE", "COLDLINE", "ARCHIVE"}, o.Class) {
		return o, badRequest("InvalidStorageClass", "There is no such storage class.")
	}
	return o, nil
}

func (s *Server) upload(w http.ResponseWriter, r *http.Request, bucket, name string) *failure {
	o, invalid := receive(r, s.current().DefaultClass)
	if f := cmp.Or(s.authorize(r, bucket, "storage.objects.create"), invalid); f != nil {
		return f
	}
	if len(name) > 1024 || strings.ContainsAny(name, "\r\n") || !utf8.ValidString(name) {
		return badRequest("InvalidObjectName", "The name is not valid.")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old, exists := s.buckets[bucket][name]
	switch condition := r.Header.Get("X-Goog-If-Generation-Match"); {
	case condition != "" && condition != strconv.FormatInt(old.Generation, 10):
		return &failure{status: http.StatusPreconditionFailed, Code: "PreconditionFailed", Message: "The object has another generation."}
	case exists && slices.Contains(s.settings.Denied, "storage.objects.delete"):
		return denied("storage.objects.delete")
	case exists && time.Since(old.Written) < s.settings.WriteInterval:
		return &failure{status: http.StatusTooManyRequests, Code: "SlowDown", Message: "The object is changed too often."}
	}
	s.generation++
	o.Generation, o.Written = s.generation, time.Now()
	s.buckets[bucket][name] = o
	o.describe(w.Header())
	return nil
}

// remove fails for a missing object, unlike S3.
func (s *Server) remove(w http.ResponseWriter, r *http.Request, bucket, name string) *failure {
	if f := s.authorize(r, bucket, "storage.objects.delete"); f != nil {
		return f
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.buckets[bucket][name]; !exists {
		return noSuchKey
	}
	delete(s.buckets[bucket], name)
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// listed is an entry of a listing.
type listed struct {
	name string
	Object
}

// list returns a page after a name or a continuation token, and the token of the next page, if there is one.
func (s *Server) list(r *http.Request, bucket, after, token, limit string) (page []listed, next string, _ *failure) {
	if f := s.authorize(r, bucket, "storage.objects.list"); f != nil {
		return nil, "", f
	}
	query := r.URL.Query()
	if query.Get("delimiter") != "" {
		return nil, "", notImplemented
	}
	last, err := base64.StdEncoding.DecodeString(token)
	if err != nil {
		return nil, "", badRequest("InvalidArgument", "The continuation token is not valid.")
	}
	for name, o := range s.Objects(bucket) {
		if strings.HasPrefix(name, query.Get("prefix")) && name > max(after, string(last)) {
			page = append(page, listed{name, o})
		}
	}
	slices.SortFunc(page, func(a, b listed) int { return strings.Compare(a.name, b.name) })
	size := s.current().PageSize
	if n, err := strconv.Atoi(limit); err == nil && n > 0 {
		size = min(size, n)
	}
	if len(page) <= size {
		return page, "", nil
	}
	return page[:size], base64.StdEncoding.EncodeToString([]byte(page[size-1].name)), nil
}
