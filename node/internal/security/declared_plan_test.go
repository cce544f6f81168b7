package security

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/login"
)

// declaredCluster is the metadata of a cluster at the oldest feature level. Users are written as NAME=PASSWORD.
type declaredCluster struct {
	t     *testing.T
	image *catalog.Image
	// next is the broker that start starts.
	next declarer
}

func newDeclaredCluster(t *testing.T) *declaredCluster {
	c := &declaredCluster{t: t, image: &catalog.Image{}}
	c.apply(catalog.Format{ClusterID: "cluster", Level: level.Oldest, LoginSecret: [32]byte{1}})
	for node := range int32(4) {
		c.apply(catalog.RegisterBroker{Node: node, Directory: catalog.ID{byte(node + 1)}})
	}
	return c.on(1)
}

// on chooses the broker for the next starts.
func (c *declaredCluster) on(node int32) *declaredCluster {
	c.next = declarer{node, catalog.ID{byte(node + 1)}}
	return c
}

func (c *declaredCluster) apply(command catalog.Command) {
	c.t.Helper()
	next, result := catalog.Apply(c.image, c.image.Index+1, command)
	if result.Error != wire.ErrNone {
		c.t.Fatalf("%T: got %+v, want no error", command, result)
	}
	c.image = next
}

func (c *declaredCluster) store(user, salt string) {
	name, password, _ := strings.Cut(user, "=")
	command := catalog.SetUser{Name: name}
	for _, m := range scramMechanisms {
		credential, _ := login.NewCredential(m, password, []byte(salt), login.LeastIterations)
		command.Set = append(command.Set, credential)
	}
	c.change(command)
}

// change changes a user as a client does.
func (c *declaredCluster) change(command catalog.SetUser) {
	if forget, needed := forgetMaker(c.image, command); needed {
		c.apply(forget)
	}
	c.apply(command)
}

func declare(source, users string) config.DeclaredUsers {
	set := config.DeclaredUsers{Source: source, Complete: true}
	for user := range strings.FieldsSeq(users) {
		name, password, _ := strings.Cut(user, "=")
		set.Users = append(set.Users, config.DeclaredUser{Name: name, Password: password})
	}
	return set
}

// start applies sets, and checks all users of the cluster, and whether the broker warns.
func (c *declaredCluster) start(want string, warns bool, sets ...config.DeclaredUsers) {
	c.t.Helper()
	plan, err := planDeclared(c.image, c.next, sets, rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	if len(plan.commands) > 0 {
		c.apply(catalog.Atomic{Commands: plan.commands})
	}
	wanted, now := declare("", want).Users, declaredPlan{image: c.image}
	wrong := slices.ContainsFunc(wanted, func(u config.DeclaredUser) bool { return !now.hasPassword(u) })
	if wrong || c.image.Users.Len() != len(wanted) || warns != (len(plan.outdated)+len(plan.leftAlone) > 0) {
		c.t.Fatalf("%v: got %d users after %q, and the warnings %v; want %s, and warns=%t",
			sets, c.image.Users.Len(), plan.changes, plan.outdated, want, warns)
	}
}

func TestDeclaredUsers(t *testing.T) {
	c := newDeclaredCluster(t)
	first, second, broker := declare("clients", "shop=1 former=1"), declare("clients", "shop=2"), declare("broker", "admin=1")
	c.start("admin=1 shop=1 former=1", false, first, broker)
	c.store("manual=1", "by hand")
	c.start("admin=1 shop=1 former=1 manual=1", false, declare("clients", "former=1 shop=1"))
	c.start("admin=1 shop=2 manual=1", false, second, broker)
	c.on(2).start("admin=1 shop=2 manual=1", true, first, broker)
	c.start("admin=2 shop=2 manual=1", true, first, declare("broker", "admin=2"))
	c.store("shop=1", "by hand")
	c.start("admin=2 shop=1 manual=1", true, second)

	c.start("admin=2 shop=3 manual=2", false, declare("clients", "shop=3 manual=2"))
	c.start("admin=2 manual=2 new=1", false, declare("clients", "new=1"))
	withoutNames := declare("clients", "user=1")
	withoutNames.Complete = false
	c.start("admin=2 manual=2 new=1 user=1", false, withoutNames)
}

func TestDeclaredUsersAfterAnUpgrade(t *testing.T) {
	c := newDeclaredCluster(t)
	for _, user := range []string{"shop=1", "kept=1", "unlisted=1"} {
		c.store(user, rand.Text())
	}
	c.store("edited=2", "by hand")
	c.start("shop=2 kept=1 edited=1 unlisted=1", false, declare("clients", "shop=2 kept=1 edited=1"))
	c.on(2).start("shop=2 kept=1 edited=1 unlisted=1", true, declare("clients", "shop=1 kept=1 unlisted=1"))
	c.start("shop=2 edited=2 unlisted=1", false, declare("clients", "shop=2 edited=2"))
}

func TestNewSetBringsNoLeakedPasswordBack(t *testing.T) {
	c := newDeclaredCluster(t)
	c.start("shop=1 gone=1", false, declare("clients", "shop=1 gone=1"))
	c.store("shop=2", "by hand")
	c.change(catalog.SetUser{Name: "gone", Remove: scramMechanisms})
	c.start("shop=2 second=1", true, declare("clients", "shop=1 gone=1 second=1"))
	c.start("shop=2 second=2", true, declare("clients", "shop=1 gone=1 second=2"))
	c.start("shop=3 gone=2 second=2", false, declare("clients", "shop=3 gone=2 second=2"))
}

func TestVariablesKeepAUserThatWasAddedAgain(t *testing.T) {
	c := newDeclaredCluster(t)
	c.start("a=1 b=1 edited=1", false, declare("clients", "a=1 b=1 edited=1"))
	c.change(catalog.SetUser{Name: "a", Remove: scramMechanisms})
	c.apply(catalog.SetUser{Name: "b", Remove: scramMechanisms}) // as a mirror deletes it
	for _, user := range []string{"a=2", "b=2", "edited=2"} {
		c.store(user, "by hand")
	}
	c.start("a=2 b=2 new=1", false, declare("clients", "new=1"))
}

func TestOutdatedSetNamesUnlistedUsers(t *testing.T) {
	c := newDeclaredCluster(t)
	first := declare("clients", "shop=1")
	c.start("shop=1", false, first)
	c.start("shop=1 temp=1", false, declare("clients", "shop=1 temp=1"))
	c.on(2).start("shop=1 temp=1", true, first)
	plan, _ := planDeclared(c.image, c.next, []config.DeclaredUsers{first}, rand.Reader)
	want := []any{"variable", "clients", "unlisted", "temp",
		"hint", "update the variables; unlisted users can log in until you run `millrace user delete`"}
	if got := plan.outdated[0].attributes(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRollbackOfDeclaredUsers(t *testing.T) {
	c := newDeclaredCluster(t)
	a, b := declare("clients", "shop=1 former=1"), declare("clients", "shop=2 contractor=1")
	const inA, inB = "shop=1 former=1", "shop=2 contractor=1"
	for range 2 {
		for node := range int32(3) {
			c.on(node).start(inA, false, a)
		}
		c.on(0).start(inB, false, b)
		c.on(1).start(inB, true, a) // it restarts before the deployment reaches it
		c.on(1).start(inB, false, b)
		c.on(0).start(inA, false, a)
		c.on(1).start(inA, true, b) // and before the rollback reaches it
	}
}

func TestLateAndEmptyBrokersChangeNoUsers(t *testing.T) {
	c := newDeclaredCluster(t)
	a, b, last := declare("clients", "shop=1"), declare("clients", "shop=2"), declare("clients", "shop=3")
	c.on(2).start("shop=1", false, a, declare("broker", ""))
	c.on(1).start("shop=2 admin=2", false, b, declare("broker", "admin=2"))
	c.on(1).start("shop=3", false, last, declare("broker", ""))
	for range 2 {
		c.on(2).start("shop=3", true, b, declare("broker", "admin=2"))
	}
	c.on(1).next.directory = catalog.ID{99}
	c.start("shop=3", true, b)
}

func TestRecordsOfRemovedBrokersAreDeleted(t *testing.T) {
	c := newDeclaredCluster(t)
	c.on(7).start("shop=1", false, declare("clients", "shop=1"))
	removed := c.next.key()
	c.on(1).start("shop=2", false, declare("clients", "shop=2"))
	if c.image.HasDocument(removed) {
		t.Errorf("got the document %s, want it deleted", removed)
	}
}

func TestUndeclaredUsersAreNamed(t *testing.T) {
	c := newDeclaredCluster(t)
	a, b := declare("clients", "kept=1 shop=1 edited=1"), declare("clients", "kept=1 shop=2 edited=2 contractor=1")
	c.on(1).start("kept=1 shop=1 edited=1", false, a)
	c.on(1).start("kept=1 shop=2 edited=2 contractor=1", false, b)
	c.store("edited=3", "by hand")
	latest := c.next
	for range 2 {
		c.on(2).start("kept=1 shop=2 edited=3 contractor=1", true, a)
	}
	want := func(running []declarer, commands ...string) {
		t.Helper()
		var got []string
		for _, u := range findUndeclared(c.image, []config.DeclaredUsers{a}, append(running, c.next)) {
			got = append(got, u.Command)
		}
		if !slices.Equal(got, commands) {
			t.Errorf("got the commands %q, want %q", got, commands)
		}
	}
	want([]declarer{latest})
	want(nil, "user delete contractor", "user password shop --password-file FILE")
	c.change(catalog.SetUser{Name: "contractor", Remove: scramMechanisms})
	want(nil, "user password shop --password-file FILE")
	c.store("shop=1", "by hand")
	want(nil)
}

// A broker need not have skipped its set: the one that has applied a later set may be gone.
func TestUsersOfAGoneBrokerAreNamed(t *testing.T) {
	c := newDeclaredCluster(t)
	a, b := declare("clients", "shop=1"), declare("clients", "shop=1 contractor=1")
	c.on(1).start("shop=1", false, a)
	staying := c.next
	c.on(2).start("shop=1 contractor=1", false, b)
	if got := findUndeclared(c.image, []config.DeclaredUsers{a}, []declarer{staying, c.next}); len(got) != 0 {
		t.Errorf("while both run: got %v, want nothing", got)
	}
	got := findUndeclared(c.image, []config.DeclaredUsers{a}, []declarer{staying})
	if len(got) != 1 || got[0].Command != "user delete contractor" {
		t.Errorf("without the second: got %v, want the deletion of its user", got)
	}
}
