package objectstore_test

import (
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
)

const deadline = storetest.Deadline

var must, digits = storetest.Must, storetest.Digits

func TestContract(t *testing.T) {
	b := storetest.Open(t, objectstore.DirectoryURL(t.TempDir()+"/new"))
	storetest.Contract{Bucket: b, NoClasses: true}.Check(t)
}
