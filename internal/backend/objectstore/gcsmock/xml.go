package gcsmock

import (
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

func writeXML(w http.ResponseWriter, status int, root string, value any) {
	w.Header().Set("Content-Type", "application/xml; charset=UTF-8")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<?xml version='1.0' encoding='UTF-8'?>")
	_ = xml.NewEncoder(w).EncodeElement(value, xml.StartElement{Name: xml.Name{Local: root}})
}

func (s *Server) serveXML(w http.ResponseWriter, r *http.Request) *failure {
	bucket, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case name == "" && r.Method == http.MethodGet && r.URL.Query().Get("list-type") == "2":
		return s.listXML(w, r, bucket)
	case name == "" || r.URL.RawQuery != "":
		return notImplemented
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return s.download(w, r, bucket, name)
	case r.Method == http.MethodPut:
		return s.upload(w, r, bucket, name)
	case r.Method == http.MethodDelete:
		return s.remove(w, r, bucket, name)
	}
	return notImplemented
}

type xmlListing struct {
	Namespace             string `xml:"xmlns,attr"`
	Name, Prefix          string
	NextContinuationToken string `xml:",omitempty"`
	KeyCount              int
	IsTruncated           bool
	Contents              []xmlObject
}

type xmlObject struct {
	Key          string
	Generation   int64
	LastModified time.Time
	Size         int
}

func (s *Server) listXML(w http.ResponseWriter, r *http.Request, bucket string) *failure {
	query := r.URL.Query()
	page, next, f := s.list(r, bucket, query.Get("start-after"), query.Get("continuation-token"), query.Get("max-keys"))
	if f != nil {
		return f
	}
	result := xmlListing{
		Namespace: "http://doc.s3.amazonaws.com/2006-03-01", Name: bucket, Prefix: query.Get("prefix"),
		NextContinuationToken: next, KeyCount: len(page), IsTruncated: next != "",
	}
	for _, o := range page {
		if query.Get("encoding-type") == "url" {
			o.name = url.QueryEscape(o.name)
		}
		result.Contents = append(result.Contents, xmlObject{o.name, o.Generation, o.Written.UTC().Truncate(time.Millisecond), len(o.Data)})
	}
	writeXML(w, http.StatusOK, "ListBucketResult", result)
	return nil
}
