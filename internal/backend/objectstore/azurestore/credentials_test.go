package azurestore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

func TestAzureInvalidEnvironments(t *testing.T) {
	for _, c := range [][3]string{
		{"http", "", "an identity needs an endpoint with https"},
		{"https", "AZURE_STORAGE_KEY=hunter2", "Base64"},
		{"https", "AZURE_STORAGE_SAS_TOKEN=https://store.example/logs?sp=r&" + dummySAS, "without the URL"},
		{"https", "AZURE_STORAGE_KEY=hunter2 AZURE_STORAGE_SAS_TOKEN=hunter2", "not both"},
		{"https", `AZURE_STORAGE_SAS_TOKEN="sr=c&` + dummySAS + `"`, "without quotes"},
		{"https", "AZURE_STORAGE_CONNECTION_STRING=hunter2", "not supported"},
		{"https", "AZURE_CLIENT_SECRET=hunter2", "needs AZURE_TENANT_ID"},
	} {
		azureEnvironment(t, strings.Fields(c[1])...)
		_, err := objectstore.Open("az://logs?account=shop&endpoint="+c[0]+"://store.example", storetest.StoppedClock{})
		if got := fmt.Sprint(err); !strings.Contains(got, c[2]) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q and no secret", c[1], got, c[2])
		}
	}
}

func TestAzureSecretIsRotatedDuringARequest(t *testing.T) {
	azureEnvironment(t, "AZURE_STORAGE_KEY="+dummyAzureKey) // the URL's file has precedence
	file := filepath.Join(t.TempDir(), "sas")
	must(t, os.WriteFile(file, []byte(dummySAS), 0o600))
	b := openAzureAt(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("sig") == "the+next" {
			w.WriteHeader(http.StatusCreated)
			return
		}
		failAzure(w, http.StatusForbidden, "AuthenticationFailed", fmt.Sprint(os.WriteFile(file, []byte("?sv=1&sig=the+next\n"), 0o600)))
	})), "sas-file="+url.QueryEscape(file))
	must(t, b.Put("x", digits, false, deadline))
	must(t, os.Truncate(file, 3))
	if got, want := b.secret.current().sas, "sig=the%2Bnext&sv=1"; got != want {
		t.Errorf("with a half-written file: got %q, want %q", got, want)
	}
}

func TestAzureSecretFilesWithByteOrderMarks(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for parameter, want := range map[string]azureCredentials{"key-file": {key: dummyAzureKey}, "sas-file": {sas: "se=2999-01-01&sig=x&sv=1"}} {
		for _, raw := range storetest.MarkedForms(want.key + want.sas) {
			must(t, os.WriteFile(file, raw, 0o600))
			s, err := findAzureSecret(url.Values{parameter: {file}})
			must(t, err)
			if got := s.current(); got != want {
				t.Errorf("%q: got %+v, want %+v", raw, got, want)
			}
		}
	}
}

func TestAzureExpiredSASIsNamed(t *testing.T) {
	for expiry, want := range map[string]string{
		"2001-02-03":               "the SAS expired at 2001-02-03",
		"2001-02-03T04:05Z":        "the SAS expired at 2001-02-03T04:05Z",
		"2001-02-03T04%3A05%3A06Z": "the SAS expired at 2001-02-03T04:05:06Z",
		"2999-01-01":               "network rules",
	} {
		azureEnvironment(t, "AZURE_STORAGE_SAS_TOKEN="+dummySAS+"&se="+expiry)
		err := openAzureAt(t, httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			failAzure(w, http.StatusForbidden, "AuthorizationFailure", "")
		})), "").Delete("x", deadline)
		if !errors.Is(err, host.ErrBucketRefused) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want a refusal with %q", expiry, err, want)
		}
	}
}

// entra issues tokens to a client that presents hunter2-proof, and accepts uploads with the latest one.
type entra struct {
	client  string
	failure int
	issued  atomic.Int32
}

func (e *entra) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proof := r.FormValue("client_assertion") + r.FormValue("client_secret") + r.Header.Get("X-Identity-Header")
	forStorage := strings.Contains(r.FormValue("scope")+r.FormValue("resource"), "https://storage.azure.com")
	switch {
	case r.Header.Get("Authorization") == fmt.Sprint("Bearer token-", e.issued.Load()):
		w.WriteHeader(http.StatusCreated)
	case r.Method == http.MethodPut:
		failAzure(w, http.StatusUnauthorized, "InvalidAuthenticationInfo", "")
	case strings.HasSuffix(r.URL.Path, "openid-configuration"):
		fmt.Fprintf(w, `{"issuer": "%s/v2.0", "authorization_endpoint": "%[1]s/authorize", "token_endpoint": "%[1]s/token"}`, "https://"+r.Host+"/tenant")
	case e.failure != 0:
		http.Error(w, `{"error": "invalid_client", "error_description": "AADSTS700213"}`, e.failure)
	case proof != "hunter2-proof" || r.FormValue("client_id") != e.client || !forStorage:
		http.Error(w, r.Form.Encode(), http.StatusBadRequest)
	default:
		fmt.Fprintf(w, `{"access_token": "token-%d", "token_type": "Bearer", "expires_on": "%d"}`, e.issued.Add(1), time.Now().Add(time.Hour).Unix())
	}
}

func (e *entra) open(t *testing.T, kind string) *azureBucket {
	e.client = rand.Text() // the SDK caches a managed identity's tokens for the whole process
	server := httptest.NewTLSServer(e)
	azureEnvironment(t, "AZURE_TENANT_ID=tenant", "AZURE_CLIENT_ID="+e.client, "AZURE_AUTHORITY_HOST="+server.URL,
		"IDENTITY_ENDPOINT="+server.URL+"/managed", "IDENTITY_HEADER=wrong")
	switch kind {
	case workloadIdentity:
		file := filepath.Join(t.TempDir(), "token")
		must(t, os.WriteFile(file, []byte("hunter2-proof"), 0o600))
		t.Setenv("AZURE_FEDERATED_TOKEN_FILE", file)
	case servicePrincipal:
		t.Setenv("AZURE_CLIENT_SECRET", "hunter2-proof")
	case managedIdentity:
		t.Setenv("IDENTITY_HEADER", "hunter2-proof")
	}
	return openAzureAt(t, server, "")
}

func TestAzureIdentities(t *testing.T) {
	for _, kind := range []string{workloadIdentity, servicePrincipal, managedIdentity} {
		t.Run(kind, func(t *testing.T) {
			e := &entra{}
			b := e.open(t, kind)
			must(t, b.Put("a", digits, false, deadline))
			must(t, b.Put("b", digits, false, deadline))
			if got := e.issued.Load(); got != 1 {
				t.Errorf("got %d tokens for two requests, want 1", got)
			}
			for status, refused := range map[int]bool{400: true, 404: kind != managedIdentity, 503: false} {
				err := (&entra{failure: status}).open(t, kind).Put("a", digits, false, deadline)
				got := fmt.Sprint(err)
				if errors.Is(err, host.ErrBucketRefused) != refused || !strings.Contains(got, "AADSTS700213") || strings.Contains(got, "hunter2") {
					t.Errorf("HTTP %d: got %s, want the issuer's reason, no secret, and refused=%t", status, got, refused)
				}
			}
		})
	}
}

func TestAzureRejectedTokenIsReplaced(t *testing.T) {
	for _, kind := range []string{workloadIdentity, managedIdentity} {
		e := &entra{}
		b := e.open(t, kind)
		must(t, b.Put("a", digits, false, deadline))
		e.issued.Add(1)
		if err := b.Put("b", digits, false, deadline); err != nil {
			t.Errorf("%s: got %v, want success with a new token", kind, err)
		}
	}
}
