package integration_test

import (
	"strings"
	"testing"

	"millrace/internal/server/web/webtest"
)

func TestRefusedUploads(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 2, "max.message.bytes", "100000")
	k := c.Admin()
	produceForm(k, "key", "k", "value", "a").Want(303)
	export := k.Get(ordersPage + "records/export").Want(200).Body
	for _, format := range []string{"text", "json", "bytes"} {
		uploadFile(k, export, "lines", format, "").Want(422, "millrace produce orders --format json --file FILE")
	}
	uploadFile(k, "b\n\n"+strings.Repeat("x", 100_000)+"\nc", "lines", "text", "").
		Want(422, "ine 3: the record takes 100,076 bytes", "is 100,000, so nothing was produced")
	uploadFile(k, strings.Repeat("b\n", 5<<20), "lines", "text", "").
		Want(413, "The file is too large", "millrace produce orders --file FILE", `type="file"`)
	uploadFile(k, "\x1f\x8b\x08\x00\n\x03", "lines", "bytes", "").Want(422, "compressed with gzip", "gzip -dc")
	for _, format := range []string{"text", "json", "bytes"} {
		uploadFile(k, "[\n  1\n]\n", "lines", format, "").Want(422, "indented JSON", "jq -c")
	}
	wantFound(t, k, "", "a")

	// This record is too large only with the lengths in its batch.
	uploadFile(k, "b\n\n"+strings.Repeat("x", 100_000-68)+"\nc", "lines", "text", "").
		Want(422, "ine 3: the record takes 100,008 bytes")
	uploadFile(k, `{"topic":"t","partition":0}`, "lines", "json", "").Want(303)
	wantFound(t, k, "", `a {"topic":"t","partition":0}`)
}
