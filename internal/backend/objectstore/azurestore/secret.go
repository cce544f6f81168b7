package azurestore

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"millrace/internal/base/human"
	"millrace/internal/system/textfile"
)

const maxAzureSecret = 64 << 10

// azureSecret is an account key or a shared access signature (SAS).
type azureSecret struct {
	// setting is the parameter or the variable that names the secret.
	setting string
	// file is empty if the secret is in the environment.
	file  string
	parse func(text string) (azureCredentials, error)

	mu    sync.Mutex
	valid azureCredentials
}

// findAzureSecret returns nil if neither the URL nor the environment names a secret.
func findAzureSecret(query url.Values) (*azureSecret, error) {
	const key, sas = "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN"
	switch {
	case query.Has("key-file") && query.Has("sas-file"):
		return nil, errors.New("set key-file or sas-file, not both")
	case query.Has("key-file"):
		return loadAzureSecret("key-file", query.Get("key-file"), parseAzureKey)
	case query.Has("sas-file"):
		return loadAzureSecret("sas-file", query.Get("sas-file"), parseSAS)
	case os.Getenv(key) != "" && os.Getenv(sas) != "":
		return nil, fmt.Errorf("set %s or %s, not both", key, sas)
	case os.Getenv(key) != "":
		return loadAzureSecret(key, "", parseAzureKey)
	case os.Getenv(sas) != "":
		return loadAzureSecret(sas, "", parseSAS)
	}
	return nil, nil
}

// loadAzureSecret reads a file, or without one the variable of the setting's name.
func loadAzureSecret(setting, file string, parse func(string) (azureCredentials, error)) (s *azureSecret, err error) {
	s = &azureSecret{setting: setting, file: file, parse: parse}
	if file == "" {
		s.valid, err = parse(strings.TrimSpace(os.Getenv(setting)))
	} else {
		s.valid, err = s.read()
	}
	if err != nil { // without the path, which may be the secret by mistake
		return nil, fmt.Errorf("%s: %w", setting, human.RootCause(err))
	}
	return s, nil
}

func (s *azureSecret) read() (none azureCredentials, _ error) {
	info, err := os.Stat(s.file)
	if err != nil {
		return none, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxAzureSecret {
		return none, errors.New("want a regular file of at most 64 KiB")
	}
	raw, err := os.ReadFile(s.file)
	if err != nil {
		return none, err
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return none, err
	}
	return s.parse(strings.TrimSpace(string(text)))
}

// current reads the file again. One that is missing or invalid is taken to be half written.
func (s *azureSecret) current() azureCredentials {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != "" {
		if next, err := s.read(); err == nil {
			s.valid = next
		}
	}
	return s.valid
}

// CheckCredentialsFile returns the error that requests ignore while they have a previous secret.
func (b *azureBucket) CheckCredentialsFile() error {
	if b.secret == nil || b.secret.file == "" {
		return nil
	}
	if _, err := b.secret.read(); err != nil {
		return fmt.Errorf("%s: %w; the previous secret stays in use, but the broker would not start again", b.secret.setting, human.RootCause(err))
	}
	return nil
}

func parseAzureKey(text string) (azureCredentials, error) {
	if key, err := base64.StdEncoding.DecodeString(text); err != nil || len(key) == 0 {
		return azureCredentials{}, errors.New("want an account key in Base64")
	}
	return azureCredentials{key: text}, nil
}

func parseSAS(text string) (azureCredentials, error) {
	// A plus is a digit of the signature, which some tools do not escape.
	query, err := url.ParseQuery(strings.ReplaceAll(strings.TrimPrefix(text, "?"), "+", "%2B"))
	if err != nil || query.Get("sig") == "" || !query.Has("sv") || strings.Contains(text, "://") {
		return azureCredentials{}, errors.New("want a SAS token with sv= and sig=, without the URL before it")
	}
	for name := range query {
		if strings.ContainsFunc(name, func(r rune) bool { return r < 'a' || r > 'z' }) {
			return azureCredentials{}, errors.New("want only the SAS token, without quotes or other text around it")
		}
	}
	return azureCredentials{sas: query.Encode()}, nil
}

// expiredAt returns the expiry of a SAS if that has passed, and otherwise nothing. That of a stored access policy is unknown.
func (c azureCredentials) expiredAt() string {
	query, _ := url.ParseQuery(c.sas) // parseSAS has encoded it
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if expiry, err := time.Parse(layout, query.Get("se")); err == nil && expiry.Before(time.Now()) {
			return query.Get("se")
		}
	}
	return ""
}
