package objectstore

import (
	"net/url"
	"testing"
)

func TestLocation(t *testing.T) {
	for _, c := range [][2]string{
		{"file:///data/my%20tables/", "file:///data/my tables"},
		{"s3://lake/?region=eu-west-1", "s3://lake"},
		{"gs://lake/a/b?endpoint=http://127.0.0.1:1", "gs://lake/a/b"},
		{"az://lake/a/?account=shop", "abfss://lake@shop.dfs.core.windows.net/a"},
		{"az://lake?account=shop&endpoint=http://127.0.0.1:1/shop", "abfss://lake@shop.dfs.core.windows.net"},
		{"az://lake?account=blob&endpoint=https://blob.blob.core.usgovcloudapi.net", "abfss://lake@blob.dfs.core.usgovcloudapi.net"},
	} {
		u, err := url.Parse(c[0])
		if err != nil {
			t.Fatal(err)
		}
		if got := Location(u); got != c[1] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}
