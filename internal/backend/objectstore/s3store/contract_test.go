package s3store

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

const deadline = storetest.Deadline

var must, digits = storetest.Must, storetest.Digits

func TestMain(m *testing.M) {
	objectstore.S3.Register(Open)
	storetest.Main(m)
}

func serve(t *testing.T, h http.HandlerFunc, parameters ...string) host.Bucket {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return storetest.Open(t, "s3://logs/prefix?region=us-east-1&endpoint="+server.URL+"&"+strings.Join(parameters, "&"))
}

func TestContract(t *testing.T) {
	t.Run("S3", storetest.Contract{Bucket: serve(t, newMemoryS3().ServeHTTP)}.Check)
	t.Run("S3 Express", storetest.Contract{Bucket: serveRoute(t, expressBucket, newMemoryS3().ServeHTTP, "")}.Check)
	limited := newMemoryS3()
	limited.maxObjects = 4
	t.Run("S3 with a quota", storetest.Contract{Bucket: serve(t, limited.ServeHTTP)}.Quota)
}

func TestResponses(t *testing.T) {
	s := storetest.Serve(func(t *testing.T, h http.HandlerFunc) host.Bucket { return serve(t, h) })
	s.ForeignResponses(t)
	t.Run("wrong downloads fail", s.WrongDownloads)
}
