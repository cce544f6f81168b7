package gcsmock

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// fields is a JSON object. The JSON API writes 64-bit numbers as strings.
type fields = map[string]any

func writeJSON(w http.ResponseWriter, status int, value fields) {
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value)
}

// serveJSON serves the paths BUCKET, BUCKET/o and BUCKET/o/NAME.
func (s *Server) serveJSON(w http.ResponseWriter, r *http.Request, path string) *failure {
	bucket, rest, _ := strings.Cut(path, "/")
	name, isObject := strings.CutPrefix(rest, "o/")
	switch {
	case r.Method != http.MethodGet:
		return notImplemented
	case rest == "":
		return s.describeBucket(w, r, bucket)
	case rest == "o":
		return s.listJSON(w, r, bucket)
	case !isObject:
		return notImplemented
	case r.URL.Query().Get("alt") == "media":
		return s.download(w, r, bucket, name)
	}
	o, f := s.find(r, bucket, name)
	if f == nil {
		writeJSON(w, http.StatusOK, o.resource(bucket, name))
	}
	return f
}

func (o Object) resource(bucket, name string) fields {
	return fields{
		"kind": "storage#object", "bucket": bucket, "name": name, "size": fmt.Sprint(len(o.Data)),
		"generation": fmt.Sprint(o.Generation), "metageneration": "1", "storageClass": o.Class,
		"crc32c": o.crc32c, "md5Hash": o.md5, "timeCreated": o.Written.UTC(), "updated": o.Written.UTC(),
	}
}

func (s *Server) describeBucket(w http.ResponseWriter, r *http.Request, bucket string) *failure {
	if f := s.authorize(r, bucket, "storage.buckets.get"); f != nil {
		return f
	}
	settings := s.current()
	writeJSON(w, http.StatusOK, fields{
		"kind": "storage#bucket", "name": bucket, "storageClass": settings.DefaultClass,
		"versioning":       fields{"enabled": settings.Versioning},
		"softDeletePolicy": fields{"retentionDurationSeconds": fmt.Sprint(int64(settings.SoftDeletion.Seconds()))},
	})
	return nil
}

func (s *Server) listJSON(w http.ResponseWriter, r *http.Request, bucket string) *failure {
	page, next, f := s.list(r, bucket, "", r.URL.Query().Get("pageToken"), r.URL.Query().Get("maxResults"))
	if f != nil {
		return f
	}
	result := fields{"kind": "storage#objects"}
	var items []fields
	for _, o := range page {
		items = append(items, o.resource(bucket, o.name))
	}
	if items != nil {
		result["items"] = items
	}
	if next != "" {
		result["nextPageToken"] = next
	}
	writeJSON(w, http.StatusOK, result)
	return nil
}
