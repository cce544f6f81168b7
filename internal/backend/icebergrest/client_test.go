package icebergrest

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/backend/icebergrest/sigv4"
	"millrace/internal/table/iceberg"
)

var (
	orders     = iceberg.Identifier{Namespace: "a.b", Name: "orders.eu"}
	discovery  = step{"GET /v1/config", 200, `{"defaults":{},"overrides":{}}`}
	definition = iceberg.Definition{Location: "s3://b/t"}
)

const catalogError = `{"error":{"message":"no","type":"SomeException"}}`

// step is an expected request, as texts that it contains, and the response. Status 0 closes the connection.
type step struct {
	request string
	status  int
	body    string
}

// scripted returns a client of a server that expects exactly these requests.
func scripted(t *testing.T, config Config, script ...step) *Client {
	steps := make(chan step, len(script))
	for _, s := range script {
		steps <- s
	}
	close(steps)
	t.Cleanup(func() {
		for s := range steps {
			t.Errorf("got no request, want %s", s.request)
		}
	})
	return serve(t, config, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got := fmt.Sprintln(r.Method, r.RequestURI, r.Header, string(body))
		s, ok := <-steps
		for want := range strings.SplitSeq(s.request, "|") {
			if !ok || !strings.Contains(got, want) {
				t.Errorf("got request %s, want %q", got, want)
			}
		}
		if s.status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(s.status)
		io.WriteString(w, s.body)
	})
}

func serve(t *testing.T, config Config, handler http.HandlerFunc) *Client {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	config.URL = server.URL + "/"
	c, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func tableJSON(t *testing.T) string {
	m, err := iceberg.NewMetadata(definition, "uuid", 1)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(iceberg.Table{MetadataLocation: "s3://b/t/1.json", Metadata: m})
	return string(text)
}

func TestCreateAndLoad(t *testing.T) {
	const base = "/v1/arn%3Ab%2Fc/namespaces"
	c := scripted(t, Config{Warehouse: "s3://w", Auth: "bearer", Token: "t0ken"},
		step{"GET /v1/config?warehouse=s3%3A%2F%2Fw |Bearer t0ken", 200, `{"defaults":{"prefix":"x"},"overrides":{"prefix":"arn%3Ab%2Fc"}}`},
		step{"GET " + base + "/a%1Fb ", 404, catalogError},
		step{"GET " + base + "/a ", 404, catalogError},
		step{"POST " + base + ` |["a"]`, 409, catalogError},
		step{"POST " + base + ` |["a","b"]`, 200, `{}`},
		step{"POST " + base + `/a%1Fb/tables |"name":"orders.eu"|"format-version":"2"|"location":"s3://b/t"`, 409, catalogError},
		step{"GET " + base + "/a%1Fb/tables/orders.eu ", 200, tableJSON(t)})
	if _, err := c.Create(orders, definition, time.Minute); !errors.Is(err, iceberg.ErrExists) {
		t.Errorf("got %v, want ErrExists", err)
	}
	if got, err := c.Load(orders, time.Minute); err != nil || got.Metadata.UUID != "uuid" || got.MetadataLocation != "s3://b/t/1.json" {
		t.Errorf("got %+v, %v, want the table", got, err)
	}
}

// A catalog's version of the API is in the path. No header may ask for a later one, or for an optional feature.
func TestAPIVersion(t *testing.T) {
	var got []string
	c := serve(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		got = append(got, fmt.Sprint(r.Method, " ", r.RequestURI, " ", slices.Sorted(maps.Keys(r.Header))))
		if strings.HasSuffix(r.URL.Path, "/config") {
			io.WriteString(w, discovery.body)
			return
		}
		io.WriteString(w, tableJSON(t))
	})
	_, created := c.Create(orders, definition, time.Minute)
	_, loaded := c.Load(orders, time.Minute)
	_, committed := c.Commit(orders, iceberg.Commit{}, time.Minute)
	const get = " [Accept Accept-Encoding Content-Type User-Agent]"
	const post = " [Accept Accept-Encoding Content-Length Content-Type User-Agent]"
	want := []string{
		"GET /v1/config" + get,
		"GET /v1/namespaces/a%1Fb" + get,
		"POST /v1/namespaces/a%1Fb/tables" + post,
		"GET /v1/namespaces/a%1Fb/tables/orders.eu" + get,
		"POST /v1/namespaces/a%1Fb/tables/orders.eu" + post,
	}
	if err := errors.Join(created, loaded, committed); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestCommitIsSentOnce(t *testing.T) {
	for response, want := range map[step]error{
		{"POST", 409, catalogError}: iceberg.ErrConflict,
		{"POST", 404, catalogError}: iceberg.ErrNotFound,
		{"POST", 404, "no route"}:   nil,
		{"POST", 503, catalogError}: nil,
		{"POST", 307, ""}:           nil,
		{"POST", 200, "{}"}:         nil,
		{"POST", 200, "<html>"}:     nil,
		{"POST", 0, ""}:             nil,
	} {
		_, err := scripted(t, Config{}, discovery, response).Commit(orders, iceberg.Commit{}, time.Minute)
		for _, definite := range []error{nil, iceberg.ErrConflict, iceberg.ErrNotFound} {
			if errors.Is(err, definite) != (want != nil && want == definite) {
				t.Errorf("%v: got %v, want an error with the meaning %v", response, err, want)
			}
		}
	}
}

func TestConfigurationNeedsEvidence(t *testing.T) {
	for _, body := range []string{"", "null", "{}", `{"status":"maintenance"}`, "<html>"} {
		c := scripted(t, Config{},
			step{"GET /v1/config", 200, body},
			step{"GET /v1/config", 200, `{"overrides":{"prefix":"lake"}}`},
			step{"GET /v1/lake/namespaces/", 200, tableJSON(t)})
		if _, err := c.Load(orders, time.Minute); err == nil || errors.Is(err, iceberg.ErrNotFound) {
			t.Errorf("%q: got %v, want an error that says nothing about the table", body, err)
		}
		if _, err := c.Load(orders, time.Minute); err != nil {
			t.Errorf("after %q: got %v, want the table", body, err)
		}
	}
}

func TestOAuth(t *testing.T) {
	const grant = "POST /v1/oauth/tokens |client_id=id&client_secret=s3%26cret&grant_type=client_credentials&scope=catalog"
	c := scripted(t, Config{Auth: "oauth", ClientID: "id", ClientSecret: "s3&cret"},
		step{grant, 200, `{"access_token":"first","expires_in":0}`},
		step{"/config |Bearer first", 200, discovery.body},
		step{grant, 200, `{"access_token":"second","expires_in":"3000"}`},
		step{"Bearer second", 200, tableJSON(t)},
		step{"Bearer second", 401, "second is revoked\x1b"},
		step{grant, 404, `{"error":{"message":"s3&cret is unknown"}}`})
	for _, want := range []string{"<nil>", `[hidden] is revoked\x1b`, "[hidden] is unknown"} {
		if _, err := c.Load(orders, time.Minute); !strings.Contains(fmt.Sprint(err), want) || errors.Is(err, iceberg.ErrNotFound) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestSigV4(t *testing.T) {
	empty := *SigV4
	t.Cleanup(func() { *SigV4 = empty })
	_, err := New(Config{URL: "https://catalog.invalid", Auth: "sigv4"})
	if want := `import _ "millrace/drivers/s3"`; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("without the driver: got %v, want %s", err, want)
	}
	SigV4.Register(func(region, service string) Authenticator { return sigv4.New(region, service) })
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_SESSION_TOKEN": "session", "AWS_PROFILE": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
	const body = `{"requirements":[],"updates":[]}`
	signed := fmt.Sprintf("AWS4-HMAC-SHA256 Credential=dummy/|/eu-west-1/glue/aws4_request|Token:[session]|%s|%x", body, sha256.Sum256([]byte(body)))
	c := scripted(t, Config{Auth: "sigv4", Region: "eu-west-1", Service: "glue"}, discovery, step{signed, 200, tableJSON(t)})
	if _, err := c.Commit(orders, iceberg.Commit{}, time.Minute); err != nil {
		t.Error(err)
	}
}

func TestResponsesAreBounded(t *testing.T) {
	stalled := serve(t, Config{}, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	if _, err := stalled.Load(orders, 10*time.Millisecond); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
	time.AfterFunc(10*time.Millisecond, stalled.Close)
	if _, err := stalled.Load(orders, time.Hour); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a cancelled call", err)
	}
	endless := serve(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		for chunk := make([]byte, 1<<20); r.Context().Err() == nil; {
			w.Write(chunk)
		}
	})
	if _, err := endless.Load(orders, time.Minute); !strings.Contains(fmt.Sprint(err), "exceeds 64 MiB") {
		t.Errorf("got %v, want the size limit", err)
	}
}

func TestInvalidConfigs(t *testing.T) {
	const valid = "https://catalog.invalid"
	for config, want := range map[Config]string{
		{URL: "catalog.invalid:8181"}:               "table.catalog.url",
		{URL: "https://u:p@catalog.invalid"}:        "without credentials",
		{URL: valid, Auth: "basic"}:                 "is not none",
		{URL: valid, Auth: "bearer"}:                "table.catalog.token",
		{URL: valid, Auth: "oauth"}:                 "client.secret",
		{URL: valid, Auth: "oauth", OAuthURL: "/t"}: "oauth.url",
	} {
		if _, err := New(config); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v, want an error with %q", config, err, want)
		}
	}
}
