package node

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/login"
)

// testUser is a user whose password is his name.
func testUser(t testing.TB, name string) catalog.User {
	t.Helper()
	c, err := login.NewCredential(catalog.SCRAMSHA512, name, []byte("salt"), login.LeastIterations)
	if err != nil {
		t.Fatal(err)
	}
	return catalog.User{Name: name, Credentials: []catalog.Credential{c}}
}

// TestUsersAreThereFromTheStartAndStay: the first ones are in the catalog before the port opens, and later ones survive.
func TestUsersAreThereFromTheStartAndStay(t *testing.T) {
	c, dir := testConfig(), t.TempDir()
	c.Users = []catalog.User{testUser(t, "admin")}
	b, stop := startBroker(t, dir, c)
	ctx, admin := testContext(t), kadm.NewClient(newClient(t, b))
	if _, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: "bob", Mechanism: kadm.ScramSha256, Iterations: 8192, Password: "secret"},
	}); err != nil {
		t.Fatal(err)
	}
	stop()
	c.Users = []catalog.User{testUser(t, "late")}
	b, _ = startBroker(t, dir, c)
	described, err := kadm.NewClient(newClient(t, b)).DescribeUserSCRAMs(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, d := range described.Sorted() {
		names = append(names, d.User)
	}
	if want := []string{"admin", "bob"}; !slices.Equal(names, want) {
		t.Errorf("users %q, want %q", names, want)
	}
	if got := described["bob"].CredInfos; len(got) != 1 || got[0].Iterations != 8192 {
		t.Errorf("bob has %+v", got)
	}
	kept, _ := partsOf(b).core.Store.Catalog().User("bob")
	salt := kept.Credentials[0].Salt
	if again, _ := login.NewCredential(catalog.SCRAMSHA256, "secret", salt, 8192); !slices.Equal(again.StoredKey, kept.Credentials[0].StoredKey) {
		t.Error("the stored key is not that of the password")
	}
}

func TestBadCredentialsAreRefused(t *testing.T) {
	b := newBroker(t)
	q := wire.NewAlterUserScramCredentialsRequest()
	q.Upsertions = []wire.AlterUserScramCredentialsRequestScramCredentialUpsertion{{Name: "bob", Mechanism: 1, Iterations: 4096, Salt: []byte("salt")}}
	a := ask[*wire.AlterUserScramCredentialsResponse](dialRaw(t, b), q, 0)
	if code := a.Results[0].ErrorCode; code != wire.ErrUnacceptableCredential {
		t.Errorf("without a password: %v", code)
	}
	if n := partsOf(b).core.Store.Catalog().Users.Len(); n != 0 {
		t.Errorf("%d users", n)
	}
}
