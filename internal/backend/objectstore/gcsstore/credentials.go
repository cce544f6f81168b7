package gcsstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"cloud.google.com/go/compute/metadata"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/base/human"
	"millrace/internal/system/textfile"
)

const (
	// googleScope leaves the limits to IAM. A narrower scope could not impersonate a service account.
	googleScope = "https://www.googleapis.com/auth/cloud-platform"
	// maxGoogleDocument limits a credentials file and a bucket's description.
	maxGoogleDocument = 1 << 20
)

var googleFileTypes = []google.CredentialsType{
	google.ServiceAccount, google.ExternalAccount, google.ImpersonatedServiceAccount,
	google.AuthorizedUser, google.ExternalAccountAuthorizedUser,
}

// googleIdentity is the source of access tokens. It is chosen once, so that a file which vanishes does not give the
// broker the identity of its machine.
type googleIdentity struct {
	// file is empty for the metadata server.
	file string
	// origin names the source in errors. The variable's value is not shown, because it may be the key itself by mistake.
	origin string
}

// findGoogleIdentity follows the order of Application Default Credentials. The library's own search would probe for
// the metadata server, and keep a failure until the process ends, although on GKE it may not respond to a new pod.
func findGoogleIdentity() googleIdentity {
	if file := os.Getenv("GOOGLE_APPLICATION_CREDENTIALS"); file != "" {
		return googleIdentity{file, "the file that GOOGLE_APPLICATION_CREDENTIALS names"}
	}
	dir := filepath.Join(os.Getenv("HOME"), ".config")
	if runtime.GOOS == "windows" {
		dir = os.Getenv("APPDATA")
	}
	file := filepath.Join(dir, "gcloud", "application_default_credentials.json")
	if _, err := os.Stat(file); err != nil || !filepath.IsAbs(file) {
		return googleIdentity{origin: "the metadata server (outside Google Cloud, set GOOGLE_APPLICATION_CREDENTIALS)"}
	}
	return googleIdentity{file, file}
}

// fetch gets a new access token.
func (g googleIdentity) fetch(ctx context.Context) (string, time.Time, error) {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	exchange := &transfer.TokenExchange{Context: ctx,
		Next: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
	get, source := metadataToken, g.origin
	if g.file != "" {
		get = g.fileToken
		exchange.Next.Proxy = http.ProxyFromEnvironment
	}
	token, err := get(ctx, &http.Client{Transport: exchange})
	switch {
	case err != nil:
		message := fmt.Sprintf("no access token from %s: %s", source, transfer.Sanitize(err.Error()))
		return "", time.Time{}, transfer.TokenFailure(message, exchange.Transient)
	case token.AccessToken == "" || !token.Expiry.After(time.Now()):
		return "", time.Time{}, fmt.Errorf("the access token from %s is empty or has expired", source)
	}
	return token.AccessToken, token.Expiry, nil
}

// fileToken reads the file for each token, so that a key can be rotated.
func (g googleIdentity) fileToken(ctx context.Context, client *http.Client) (*oauth2.Token, error) {
	text, kind, err := g.load()
	if err != nil {
		return nil, err
	}
	found, err := google.CredentialsFromJSONWithType(context.WithValue(ctx, oauth2.HTTPClient, client), text, kind, googleScope)
	if err != nil {
		return nil, err
	}
	universe, err := found.GetUniverseDomain()
	if err != nil {
		return nil, err
	}
	if kind == google.ServiceAccount && universe != "googleapis.com" { // a sovereign cloud takes self-signed tokens
		if found.TokenSource, err = google.JWTAccessTokenSourceWithScope(text, googleScope); err != nil {
			return nil, err
		}
	}
	return found.TokenSource.Token()
}

// CheckCredentialsFile returns an error that requests would show only once their token has expired.
func (b *gcsBucket) CheckCredentialsFile() error {
	if b.identity.file == "" {
		return nil
	}
	if _, _, err := b.identity.load(); err != nil {
		return fmt.Errorf("%s: %w", b.identity.origin, err)
	}
	return nil
}

func (g googleIdentity) load() ([]byte, google.CredentialsType, error) {
	text, err := g.readFile()
	if err != nil {
		return nil, "", err
	}
	var header struct{ Type google.CredentialsType }
	if json.Unmarshal(text, &header) != nil || !slices.Contains(googleFileTypes, header.Type) {
		return nil, "", fmt.Errorf("want JSON whose type is one of %v", googleFileTypes)
	}
	return text, header.Type, nil
}

func (g googleIdentity) readFile() ([]byte, error) {
	info, err := os.Stat(g.file)
	if err != nil {
		return nil, human.RootCause(err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxGoogleDocument {
		return nil, errors.New("want a regular file of at most 1 MiB")
	}
	return textfile.Load(g.file)
}

func metadataToken(ctx context.Context, client *http.Client) (*oauth2.Token, error) {
	text, err := metadata.NewClient(client).GetWithContext(ctx, "instance/service-accounts/default/token")
	if err != nil {
		return nil, err
	}
	token := new(oauth2.Token)
	if err := json.Unmarshal([]byte(text), token); err != nil {
		return nil, err
	}
	token.Expiry = time.Now().Add(time.Duration(token.ExpiresIn) * time.Second)
	return token, nil
}
