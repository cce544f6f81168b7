package gcsstore

import (
	"net/http"
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/gcsmock"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

const deadline = storetest.Deadline

var must, digits = storetest.Must, storetest.Digits

func TestMain(m *testing.M) {
	objectstore.GCS.Register(Open)
	storetest.Main(m)
}

func TestContract(t *testing.T) {
	s := startGCS(t, gcsmock.Federation)
	s.Configure(func(s *gcsmock.Settings) { s.PageSize, s.WriteInterval = 3, 0 })
	storetest.Contract{Bucket: openGCSAt(t, s.URL, "read-back=auto")}.Check(t)
}

func TestResponses(t *testing.T) {
	s := storetest.Serve(func(t *testing.T, h http.HandlerFunc) host.Bucket { return serveGCS(t, h, "") })
	s.ForeignResponses(t)
	t.Run("wrong downloads fail", s.WrongDownloads)
}
