package admin

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/api/adminapi"
)

// HavePasswords reports for each user whether all its SCRAM credentials are of the given password. It needs ALTER on
// the cluster, and Kafka cannot do it.
func (k Client) HavePasswords(ctx context.Context, passwords map[string]string) (map[string]bool, error) {
	broker, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	q := &adminapi.PasswordComparison{Users: map[string][]adminapi.ComparedCredential{}}
	for name := range passwords {
		q.Users[name] = nil
	}
	salted, err := Call(ctx, k, broker, adminapi.CallComparePasswords, q)
	if err != nil {
		return nil, err
	}
	for name, credentials := range salted.Users {
		for i := range credentials {
			if credentials[i].Digest, err = storedKeyDigest(credentials[i], passwords[name]); err != nil {
				return nil, err
			}
		}
	}
	compared, err := Call(ctx, k, broker, adminapi.CallComparePasswords, salted)
	if err != nil {
		return nil, err
	}
	have := map[string]bool{}
	for name, credentials := range compared.Users {
		have[name] = !slices.ContainsFunc(credentials, func(c adminapi.ComparedCredential) bool { return !c.Matches })
	}
	return have, nil
}

// storedKeyDigest returns the SHA-256 of the stored key (RFC 5802) that a credential would have with a password.
func storedKeyDigest(c adminapi.ComparedCredential, password string) ([]byte, error) {
	newHash := sha256.New
	if kadm.ScramMechanism(c.Mechanism) == kadm.ScramSha512 {
		newHash = sha512.New
	}
	storedKey := newHash()
	salted, err := pbkdf2.Key(newHash, password, c.Salt, int(c.Iterations), storedKey.Size())
	if err != nil {
		return nil, err
	}
	clientKey := hmac.New(newHash, salted)
	clientKey.Write([]byte("Client Key"))
	storedKey.Write(clientKey.Sum(nil))
	digest := sha256.Sum256(storedKey.Sum(nil))
	return digest[:], nil
}
