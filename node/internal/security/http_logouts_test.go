package security

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/login"
)

var noon = time.Unix(1_800_000_000, 0)

func sessionAt(user string, issued time.Time) *Login {
	return &Login{identity: login.Identity{User: user, Expires: issued.Add(8 * time.Hour)}, session: fmt.Sprint(issued.UnixMilli()), issued: issued.UnixMilli()}
}

// logOut applies the documents of a logout.
func logOut(image *catalog.Image, l *Login, now time.Time) error {
	command, err := logoutCommand(image, l, now)
	if err != nil {
		return err
	}
	for _, c := range command.(catalog.Atomic).Commands {
		set := c.(catalog.SetDocument)
		image.Documents = image.Documents.Delete(ordered.String(set.Key))
		if len(set.Value) > 0 {
			image.Documents = image.Documents.Set(ordered.String(set.Key), &catalog.Document{Version: 1, Value: set.Value})
		}
	}
	return nil
}

func TestLogoutsOfOneUserAreBounded(t *testing.T) {
	image := new(catalog.Image)
	var ended []*Login
	for i := range 100 {
		l := sessionAt("ada", noon.Add(time.Duration(i*37%100)*time.Second))
		if err := logOut(image, l, noon.Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		ended = append(ended, l)
		for _, l := range ended {
			if !loggedOut(image, l) {
				t.Fatalf("after %d logouts, session %s is valid again", i+1, l.session)
			}
		}
	}
	var d logouts
	image.Document(logoutKey("ada"), &d)
	if len(d.Sessions) != maxLogoutsPerUser {
		t.Errorf("got %d entries, want %d", len(d.Sessions), maxLogoutsPerUser)
	}
	for _, l := range []*Login{sessionAt("ada", noon.Add(time.Hour)), sessionAt("bob", noon)} {
		if loggedOut(image, l) {
			t.Errorf("session %s of %s has ended, want it valid", l.session, l.identity.User)
		}
	}
}

func TestLogoutsOfAllUsersAreBounded(t *testing.T) {
	image := new(catalog.Image)
	full := catalog.NewDocument("", 0, logouts{Expires: noon.Add(8 * time.Hour).UnixMilli()})
	for i := range maxLogoutUsers {
		image.Documents = image.Documents.Set(ordered.String(logoutKey(fmt.Sprint(i))), &catalog.Document{Version: 1, Value: full.Value})
	}
	image.Documents = image.Documents.Set("remote/claim", &catalog.Document{Version: 1, Value: []byte("{}")})
	if err := logOut(image, sessionAt("ada", noon), noon.Add(8*time.Hour+logoutGrace)); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("a further user's logout: got %v, want the limit", err)
	}
	if err := logOut(image, sessionAt("7", noon), noon); err != nil {
		t.Errorf("another logout of a listed user: got %v, want it recorded", err)
	}
	later := noon.Add(10 * time.Hour)
	err := logOut(image, sessionAt("ada", later), later)
	if got, want := image.Documents.Len(), maxLogoutUsers-maxPruned+2; err != nil || got != want || !image.HasDocument("remote/claim") {
		t.Errorf("after the sessions expired: got %d documents and %v, want %d with that of the bucket", got, err, want)
	}
}
