package clientconfig

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/oauth2"

	"millrace/internal/auth/openid"
	"millrace/internal/system/ctxtime"
	"millrace/internal/system/osfile"
	"millrace/node/config"
)

// TokensVariable names the directory of the stored tokens, in place of millrace/tokens in the user's configuration directory.
const TokensVariable = "MILLRACE_TOKENS_DIR"

// staleLock is the age of a lock whose process must have ended: its holder makes at most two requests.
const staleLock = 3 * openid.Timeout

// tokenStore is the file with the tokens of one client, scope and audience at one provider. Only its owner can read it.
type tokenStore struct {
	// file is empty for a user without a configuration directory.
	file   string
	issuer string
}

func newTokenStore(c *config.OpenIDClient, o loginOptions) tokenStore {
	dir := os.Getenv(TokensVariable)
	if dir == "" {
		base, err := os.UserConfigDir()
		if err != nil {
			return tokenStore{issuer: c.Issuer}
		}
		dir = filepath.Join(base, "millrace", "tokens")
	}
	key := fmt.Appendf(nil, "%q %q %q", c.Issuer, c.ClientID, c.Scopes)
	if o.audience != "" || o.sendsIDToken { // stored tokens of other logins are named without these
		key = fmt.Appendf(key, " %q %t", o.audience, o.sendsIDToken)
	}
	digest := sha256.Sum256(key)
	return tokenStore{filepath.Join(dir, fmt.Sprintf("%x.json", digest[:12])), c.Issuer}
}

func (s tokenStore) load() (*oauth2.Token, error) {
	text, err := os.ReadFile(s.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &LoginError{"not logged in at " + s.issuer, true}
	}
	if err != nil {
		return nil, &LoginError{"reading the tokens: " + err.Error(), true}
	}
	var t oauth2.Token
	if json.Unmarshal(text, &t) != nil || t.AccessToken == "" {
		return nil, &LoginError{s.file + " is corrupt", true}
	}
	return &t, nil
}

// save replaces the file atomically. The caller holds the lock.
func (s tokenStore) save(t *oauth2.Token) error {
	f, err := os.CreateTemp(filepath.Dir(s.file), ".tokens-") // with mode 0600
	if err != nil {
		return fmt.Errorf("saving the tokens: %w", err)
	}
	err = errors.Join(json.NewEncoder(f).Encode(t), f.Sync(), f.Close())
	if err == nil {
		err = osfile.Rename(f.Name(), s.file)
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("saving the tokens: %w", err)
	}
	return nil
}

func (s tokenStore) remove() (existed bool, err error) {
	err = os.Remove(s.file)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return true, err
}

// lock excludes other processes and goroutines, by a file that only one can create.
func (s tokenStore) lock(ctx context.Context) (unlock func(), err error) {
	if s.file == "" {
		return nil, errors.New("this user has no configuration directory: name a directory for tokens in " + TokensVariable)
	}
	if err := os.MkdirAll(filepath.Dir(s.file), 0o700); err != nil {
		return nil, err
	}
	name := s.file + ".lock"
	err = ctxtime.Retry{Pause: 20 * time.Millisecond}.Do(ctx, func() (bool, error) {
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL, 0o600)
		if !errors.Is(err, fs.ErrExist) {
			return true, cmp.Or(err, f.Close())
		}
		if info, err := os.Stat(name); err == nil && time.Since(info.ModTime()).Abs() > staleLock {
			os.Remove(name)
		}
		return false, &LoginError{Reason: "another command is refreshing the tokens, and holds " + name}
	})
	if err != nil {
		return nil, err
	}
	return func() { os.Remove(name) }, nil
}
