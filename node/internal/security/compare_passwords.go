package security

import (
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// comparePasswordsCall needs the permission to set passwords, because it confirms a guess. A denial is not audited:
// every dry run of `apply` asks, and continues without the comparison.
func comparePasswordsCall() core.AdminCall {
	return core.AdminPerResource(adminapi.CallComparePasswords, core.Needs(access.Cluster, access.Alter), comparePasswords)
}

func comparePasswords(c *core.Request, q *adminapi.PasswordComparison) (*adminapi.PasswordComparison, error) {
	if !c.Allowed(core.OnCluster(access.Alter)) {
		return nil, core.AuthorizationError(access.Cluster)
	}
	image, failed := c.LinearizableCatalog(c.ChangeDeadline(0))
	if image == nil {
		return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
	}
	a := &adminapi.PasswordComparison{Users: map[string][]adminapi.ComparedCredential{}}
	for _, name := range slices.Sorted(maps.Keys(q.Users)) {
		u, exists := image.User(name)
		if !exists {
			continue
		}
		for _, stored := range u.Credentials {
			one := adminapi.ComparedCredential{Mechanism: int8(stored.Mechanism), Salt: stored.Salt, Iterations: stored.Iterations}
			i := slices.IndexFunc(q.Users[name], func(e adminapi.ComparedCredential) bool { return e.Mechanism == one.Mechanism })
			digest := sha256.Sum256(stored.StoredKey)
			one.Matches = i >= 0 && hmac.Equal(q.Users[name][i].Digest, digest[:])
			a.Users[name] = append(a.Users[name], one)
		}
	}
	return a, nil
}
