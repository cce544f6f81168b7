package web_test

import (
	"testing"

	"millrace"
	"millrace/internal/server/web/webtest"
)

func TestPublicURL(t *testing.T) {
	const public = "https://example.com/kafka"
	k := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.PublicURL, o.APIs.OnHTTP = public+"/", "on" }}).Admin()
	for _, prefix := range []string{"", "/kafka"} {
		k.Get(prefix+"/v3/clusters", "X-Forwarded-Host", "localhost").Want(200, public+"/v3/clusters")
		k.Get(prefix+"/ui/").Want(200, `href="/kafka/ui/topics"`, `src="/kafka/ui/assets/`)
	}
	k.Do("POST", "/ui/logout", "", "Origin", "https://example.com").Want(303)
	k.Do("POST", "/ui/logout", "", "Origin", "https://example.org").Want(403)
}

func TestForwardingHeadersAreChecked(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.OnHTTP = "on" }})
	c.Admin().Get("/v3/clusters", "X-Forwarded-Host", "example.org").Want(200, c.URL(0)+"/v3/clusters")
	for _, prefix := range []string{"//example.org", `/a"b`, "kafka", "/../a"} {
		c.Admin().Get("/ui/", "X-Forwarded-Prefix", prefix).Want(400)
	}
}
