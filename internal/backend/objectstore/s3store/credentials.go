package s3store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
)

// credentials resolves the SDK's credential chain again when its files change. The SDK reads them only once.
type credentials struct {
	// open ends when the bucket is closed.
	open  context.Context
	load  func() (aws.Config, error)
	files []string

	mu     sync.Mutex
	digest [sha256.Size]byte
	config aws.Config
	keys   *awsKeys
}

func newCredentials(open context.Context, load func() (aws.Config, error)) (c *credentials, err error) {
	c = &credentials{open: open, load: load, files: []string{
		cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename()),
		cmp.Or(os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename()),
	}}
	c.digest = c.readDigest() // before the load, so that a change during it is noticed
	c.config, err = load()
	c.keys = newAWSKeys(open, c.config.Credentials)
	return c, err
}

// readDigest hashes the contents: a rotation keeps the size, and may keep the modification time.
func (c *credentials) readDigest() [sha256.Size]byte {
	var all []byte
	for _, name := range c.files {
		if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if f, err := os.Open(name); err == nil {
			text, _ := io.ReadAll(io.LimitReader(f, 1<<20)) // a failed read looks like a change, which is harmless
			all = append(all, text...)
			f.Close()
		}
	}
	return sha256.Sum256(all)
}

// provider returns the current source of credentials. Files that are invalid or have lost their credentials are
// taken to be half written: falling back to the instance's role would change the broker's identity.
func (c *credentials) provider() *awsKeys {
	digest := c.readDigest()
	c.mu.Lock()
	defer c.mu.Unlock()
	if digest != c.digest {
		if next, err := c.load(); err == nil && (profileHasCredentials(next) || !profileHasCredentials(c.config)) {
			c.config, c.digest = next, digest
			c.keys = newAWSKeys(c.open, next.Credentials)
		}
	}
	return c.keys
}

func profileHasCredentials(c aws.Config) bool {
	for _, source := range c.ConfigSources {
		if p, ok := source.(config.SharedConfig); ok {
			return p.Credentials.HasKeys() || p.RoleARN != "" || p.CredentialProcess != "" || p.SSOAccountID != ""
		}
	}
	return false
}
