package gcsmock

import (
	"crypto/rand"
	"crypto/rsa"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"
)

// Settings are those of all buckets of a server. Start sets Google's defaults.
type Settings struct {
	// PageSize is the maximum length of a listing's page.
	PageSize int
	// WriteInterval is the minimum time between two uploads with one name. Google tolerates short bursts; the mock does not.
	WriteInterval time.Duration
	DefaultClass  string
	// SoftDeletion and Versioning are only reported. They do not change the responses about live objects.
	SoftDeletion  time.Duration
	Versioning    bool
	TokenLifetime time.Duration
	// Denied are the permissions that the identity lacks, such as storage.objects.delete.
	Denied []string
}

// Object is a live object.
type Object struct {
	Data          []byte
	Class, KMSKey string
	Generation    int64
	Written       time.Time

	crc32c, md5 string
}

// Server is a running mock.
type Server struct {
	// URL is http://127.0.0.1:PORT, the value of the parameter endpoint.
	URL string

	server *httptest.Server
	key    func() (*rsa.PrivateKey, error)

	mu         sync.Mutex
	settings   Settings
	buckets    map[string]map[string]Object
	generation int64
	// tokens has the expiry of each access token.
	tokens map[string]time.Time
}

// Start starts a server with empty buckets.
func Start(buckets ...string) *Server {
	s := &Server{buckets: map[string]map[string]Object{}, tokens: map[string]time.Time{}}
	s.settings = Settings{PageSize: 1000, WriteInterval: time.Second, DefaultClass: "STANDARD", SoftDeletion: 7 * 24 * time.Hour, TokenLifetime: time.Hour}
	s.key = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })
	for _, name := range buckets {
		s.buckets[name] = map[string]Object{}
	}
	s.server = httptest.NewUnstartedServer(s)
	s.URL = "http://" + s.server.Listener.Addr().String()
	s.server.Start()
	return s
}

// Close stops the server.
func (s *Server) Close() { s.server.Close() }

// Configure changes the settings.
func (s *Server) Configure(change func(*Settings)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.settings)
}

func (s *Server) current() Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

// Objects returns the live objects of a bucket by name.
func (s *Server) Objects(bucket string) map[string]Object {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.buckets[bucket])
}

// ServeHTTP does not use a ServeMux, which would clean the names of objects.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	jsonPath, isJSON := strings.CutPrefix(strings.TrimPrefix(r.URL.Path, "/download"), "/storage/v1/b/")
	switch {
	case r.URL.Path == oauthPath:
		s.serveAssertion(w, r)
	case r.URL.Path == exchangePath:
		s.serveExchange(w, r)
	case r.URL.Path == impersonationPath:
		s.serveImpersonation(w, r)
	case r.URL.Path == metadataPath:
		s.serveMetadata(w, r)
	case isJSON:
		if f := s.serveJSON(w, r, jsonPath); f != nil {
			writeJSON(w, f.status, fields{"error": fields{"code": f.status, "message": f.Message + " " + f.Details}})
		}
	default:
		if f := s.serveXML(w, r); f != nil {
			writeXML(w, f.status, "Error", f)
		}
	}
}
