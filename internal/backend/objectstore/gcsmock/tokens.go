package gcsmock

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

const (
	account      = "millrace@example.iam.gserviceaccount.com"
	poolAudience = "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/pool/providers/cluster"
	subjectToken = "dummy-token-of-a-pod"
	subjectType  = "urn:ietf:params:oauth:token-type:jwt"
	accessType   = "urn:ietf:params:oauth:token-type:access_token"

	oauthPath         = "/token"
	exchangePath      = "/v1/token"
	impersonationPath = "/v1/projects/-/serviceAccounts/" + account + ":generateAccessToken"
	metadataPath      = "/computeMetadata/v1/instance/service-accounts/default/token"
)

// Identity is a way to get access tokens.
type Identity string

// The identities.
const (
	// Metadata is the workload identity of GKE, or the service account of a machine.
	Metadata Identity = "metadata"
	// Key is a service account's key file.
	Key Identity = "key"
	// Federation exchanges a token in a file. Impersonation then gets a token of a service account.
	Federation    Identity = "federation"
	Impersonation Identity = "impersonation"
)

// Environment writes the files of an identity into a directory, and returns its variables as NAME=VALUE. They also
// hide the machine's metadata server and the user's credentials.
func (s *Server) Environment(identity Identity, dir string) ([]string, error) {
	variables := []string{"GCE_METADATA_HOST=" + strings.TrimPrefix(s.URL, "http://")}
	if identity == Metadata {
		return append(variables, "GOOGLE_APPLICATION_CREDENTIALS=", "HOME="+dir, "APPDATA="+dir), nil
	}
	credentials, err := s.credentials(identity, dir)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(credentials)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "google-credentials.json")
	return append(variables, "GOOGLE_APPLICATION_CREDENTIALS="+file), os.WriteFile(file, text, 0o600)
}

func (s *Server) credentials(identity Identity, dir string) (fields, error) {
	if identity == Key {
		key, err := s.key()
		if err != nil {
			return nil, err
		}
		der, err := x509.MarshalPKCS8PrivateKey(key)
		encoded := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
		return fields{"type": "service_account", "client_email": account, "private_key": string(encoded), "token_uri": s.URL + oauthPath}, err
	}
	file := filepath.Join(dir, "subject-token")
	credentials := fields{
		"type": "external_account", "audience": poolAudience, "subject_token_type": subjectType,
		"token_url": s.URL + exchangePath, "credential_source": fields{"file": file},
	}
	if identity == Impersonation {
		credentials["service_account_impersonation_url"] = s.URL + impersonationPath
	}
	return credentials, os.WriteFile(file, []byte(subjectToken), 0o600)
}

// Token issues an access token, as for a reader of tables.
func (s *Server) Token() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	token := "dummy." + rand.Text()
	s.tokens[token] = time.Now().Add(s.settings.TokenLifetime)
	return token
}

// RevokeTokens invalidates all access tokens, and returns their number.
func (s *Server) RevokeTokens() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.tokens)
	clear(s.tokens)
	return n
}

func (s *Server) authenticated(r *http.Request) bool {
	token, isBearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	s.mu.Lock()
	defer s.mu.Unlock()
	return isBearer && time.Now().Before(s.tokens[token])
}

// grant responds with a token, unless there is a reason to refuse it.
func (s *Server) grant(w http.ResponseWriter, refusal error) {
	if refusal != nil {
		writeJSON(w, http.StatusBadRequest, fields{"error": "invalid_grant", "error_description": refusal.Error()})
		return
	}
	seconds := int(s.current().TokenLifetime.Seconds())
	writeJSON(w, http.StatusOK, fields{"access_token": s.Token(), "token_type": "Bearer", "expires_in": seconds})
}

func checkScopes(scopes []string) error {
	for _, name := range []string{"cloud-platform", "devstorage.read_write", "devstorage.full_control"} {
		if slices.Contains(scopes, "https://www.googleapis.com/auth/"+name) {
			return nil
		}
	}
	return errors.New("no scope covers storage")
}

func (s *Server) serveAssertion(w http.ResponseWriter, r *http.Request) {
	s.grant(w, s.checkAssertion(r))
}

func (s *Server) checkAssertion(r *http.Request) error {
	if r.PostFormValue("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer" {
		return errors.New("wrong grant_type")
	}
	key, err := s.key()
	if err != nil {
		return err
	}
	assertion, err := jwt.ParseSigned(r.PostFormValue("assertion"), []jose.SignatureAlgorithm{jose.RS256})
	if err != nil {
		return err
	}
	var claims struct {
		jwt.Claims
		Scope string `json:"scope"`
	}
	if err := assertion.Claims(&key.PublicKey, &claims); err != nil {
		return err
	}
	expected := jwt.Expected{Issuer: account, AnyAudience: jwt.Audience{s.URL + oauthPath}}
	return errors.Join(claims.Validate(expected), checkScopes(strings.Fields(claims.Scope)))
}

func (s *Server) serveExchange(w http.ResponseWriter, r *http.Request) {
	refusal := checkScopes(strings.Fields(r.PostFormValue("scope")))
	for name, want := range map[string]string{
		"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "audience": poolAudience,
		"subject_token": subjectToken, "subject_token_type": subjectType, "requested_token_type": accessType,
	} {
		if r.PostFormValue(name) != want {
			refusal = errors.New("wrong " + name)
		}
	}
	s.grant(w, refusal)
}

func (s *Server) serveImpersonation(w http.ResponseWriter, r *http.Request) {
	var q struct{ Scope []string }
	switch {
	case !s.authenticated(r):
		writeJSON(w, http.StatusUnauthorized, fields{"error": fields{"status": "UNAUTHENTICATED"}})
	case json.NewDecoder(r.Body).Decode(&q) != nil || checkScopes(q.Scope) != nil:
		writeJSON(w, http.StatusBadRequest, fields{"error": fields{"status": "INVALID_ARGUMENT"}})
	default:
		writeJSON(w, http.StatusOK, fields{"accessToken": s.Token(), "expireTime": time.Now().Add(s.current().TokenLifetime).UTC()})
	}
}

func (s *Server) serveMetadata(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Metadata-Flavor", "Google")
	if r.Header.Get("Metadata-Flavor") != "Google" {
		http.Error(w, "the header Metadata-Flavor is missing", http.StatusForbidden)
		return
	}
	s.grant(w, nil)
}
