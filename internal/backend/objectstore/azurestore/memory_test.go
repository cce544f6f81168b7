package azurestore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace/internal/backend/objectstore/storetest"
)

const (
	dummyAzureKey = "bm90LWEtc2VjcmV0"
	dummySAS      = "sv=2025-01-05&sp=rwdl&sig=hunter2%2B%3D"
)

// azureEnvironment replaces the machine's variables for Azure by those given as NAME=VALUE.
func azureEnvironment(t *testing.T, variables ...string) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if family, _, _ := strings.Cut(name, "_"); slices.Contains([]string{"AZURE", "IDENTITY", "IMDS", "MSI", "MSAL"}, family) {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

// openAzureAt returns a bucket that can connect only to the server, also for tokens.
func openAzureAt(t *testing.T, server *httptest.Server, parameters string) *azureBucket {
	t.Cleanup(server.Close)
	b := storetest.Open(t, "az://logs/prefix?account=shop&endpoint="+server.URL+"&"+parameters).(*azureBucket)
	b.transport.TLSClientConfig = server.Client().Transport.(*http.Transport).TLSClientConfig
	b.transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if want := server.Listener.Addr().String(); address != want {
			return nil, fmt.Errorf("got the address %s, want %s", address, want)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return b
}

func serveAzure(t *testing.T, h http.HandlerFunc, parameters string) *azureBucket {
	azureEnvironment(t, "AZURE_STORAGE_SAS_TOKEN="+dummySAS)
	return openAzureAt(t, httptest.NewServer(h), parameters)
}

func failAzure(w http.ResponseWriter, status int, code, message string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "\ufeff<?xml version=\"1.0\" encoding=\"utf-8\"?><Error><Code>%s</Code><Message>%s\nRequestId:1</Message></Error>", code, html.EscapeString(message))
}

// memoryAzure is the container logs, with pages of three entries. It checks no credentials.
type memoryAzure struct {
	hierarchical bool

	mu          sync.Mutex
	blobs       map[string][]byte
	directories map[string]bool
}

func newMemoryAzure() *memoryAzure {
	return &memoryAzure{blobs: map[string][]byte{}, directories: map[string]bool{}}
}

func (m *memoryAzure) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	name := strings.TrimPrefix(r.URL.Path, "/logs/")
	data, exists := m.blobs[name]
	switch {
	case r.FormValue("comp") == "list":
		m.list(w, r)
	case exists && r.Header.Get("If-None-Match") == "*":
		failAzure(w, http.StatusConflict, "BlobAlreadyExists", "")
	case r.Method == http.MethodPut:
		m.blobs[name] = body
		for dir := path.Dir(name); m.hierarchical && dir != "."; dir = path.Dir(dir) {
			m.blobs[dir], m.directories[dir] = nil, true
		}
		sum := md5.Sum(body)
		w.Header().Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
		w.WriteHeader(http.StatusCreated)
	case !exists:
		failAzure(w, http.StatusNotFound, "BlobNotFound", "")
	case r.Method == http.MethodDelete:
		delete(m.blobs, name)
		w.WriteHeader(http.StatusAccepted)
	case len(data) == 0:
		failAzure(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "")
	default:
		r.Header.Set("Range", r.Header.Get("X-Ms-Range"))
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
	}
}

func (m *memoryAzure) compare(a, b string) int {
	if m.hierarchical {
		return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
	}
	return strings.Compare(a, b)
}

func (m *memoryAzure) list(w http.ResponseWriter, r *http.Request) {
	start := strings.TrimPrefix(r.FormValue("marker"), "2!")
	names := slices.DeleteFunc(slices.SortedFunc(maps.Keys(m.blobs), m.compare), func(name string) bool {
		return !strings.HasPrefix(name, r.FormValue("prefix")) || m.compare(name, start) < 0
	})
	marker := ""
	if len(names) > 3 {
		names, marker = names[:3], "2!"+names[3]
	}
	fmt.Fprint(w, "<EnumerationResults><Blobs>")
	for _, name := range names {
		fmt.Fprintf(w, "<Blob><Name>%s</Name><Properties><Content-Length>%d</Content-Length>", html.EscapeString(name), len(m.blobs[name]))
		if m.directories[name] {
			fmt.Fprint(w, "<ResourceType>directory</ResourceType>")
		} else if m.hierarchical {
			fmt.Fprint(w, "<ResourceType>file</ResourceType>")
		}
		fmt.Fprint(w, "</Properties></Blob>")
	}
	fmt.Fprintf(w, "</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", html.EscapeString(marker))
}
