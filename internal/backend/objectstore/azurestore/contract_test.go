package azurestore

import (
	"net/http"
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

const deadline = storetest.Deadline

var must, digits = storetest.Must, storetest.Digits

func TestMain(m *testing.M) {
	objectstore.Azure.Register(Open)
	storetest.Main(m)
}

func TestContract(t *testing.T) {
	storetest.Contract{Bucket: serveAzure(t, newMemoryAzure().ServeHTTP, "read-back=auto")}.Check(t)
}

func TestResponses(t *testing.T) {
	s := storetest.Serve(func(t *testing.T, h http.HandlerFunc) host.Bucket { return serveAzure(t, h, "") })
	s.ForeignResponses(t)
}
