package console

import (
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node"
	"millrace/node/access"
)

type userList struct {
	Users []admin.User `json:"users"`
	List  *listing     `json:"list"`
	// Open is set on a cluster that does not ask anybody to authenticate.
	Open      bool   `json:"-"`
	MayChange bool   `json:"-"`
	Self      string `json:"-"`
	// Connects says by which mechanisms users can connect.
	Connects string `json:"-"`
}

func listUsers(q *request, k admin.Client) (*page, error) {
	if err := q.requireOnCluster(access.Describe); err != nil {
		return deniedTab("Users", err)
	}
	all, err := k.Users(q.ctx)
	if err != nil {
		return nil, k.ExplainLevel(q.ctx, err)
	}
	d := &userList{Open: !q.server.Secured(), MayChange: q.mayOnCluster(access.Alter), Self: q.userName()}
	d.Connects = connectsText(q, k)
	d.Users, d.List = paginate(q, "users", all, func(u admin.User) string { return u.User }, nil)
	p := securityPage("Users", "users", d)
	p.Refresh = refreshSeconds
	if d.MayChange {
		p.Actions = []anchor{{"Create user", link("new-user"), "primary"}}
	}
	return p, nil
}

// userName is the name with which the user has logged in, or "".
func (q *request) userName() string {
	if !q.server.Secured() {
		return ""
	}
	return strings.TrimPrefix(q.user.Who().User(), "User:")
}

func passwordFields() []*field {
	return []*field{
		{Name: "password", Label: "Password", Type: "password", Autocomplete: "new-password", Required: true,
			Hint: "The cluster stores only SCRAM credentials, so the password cannot be shown again."},
		{Name: "repeat", Label: "Repeat the password", Type: "password", Autocomplete: "new-password", Required: true},
	}
}

// connectsText says by which mechanisms a user with a password can connect, or is "" if the brokers do not disclose it.
func connectsText(q *request, k admin.Client) string {
	info, err := k.AccessInfo(q.ctx, adminapi.AccessQuery{})
	if err != nil || info.Settings == nil {
		return ""
	}
	usable := changecheck.UsableMechanisms(info.Settings, changecheck.Mechanisms)
	if len(usable) == 0 {
		return "No Kafka listener accepts passwords."
	}
	return "The Kafka listeners accept passwords by " + strings.Join(usable, " or ") + "."
}

// passwordsMatch compares the passwordFields, and sets their error.
func passwordsMatch(f *form) bool {
	if f.value("password") != f.value("repeat") {
		f.Field("repeat").Error = "The passwords do not match."
	}
	return f.valid()
}

// storePassword stores the password of a form with passwordFields, and reports whether it did.
func storePassword(q *request, k admin.Client, f *form, user string, isNew bool) bool {
	change := &changecheck.User{Name: user, New: isNew, Password: f.value("password"),
		Mechanisms: changecheck.Mechanisms}
	if !passwordsMatch(f) || !q.approved(k, f, change) {
		return false
	}
	_, err := k.SetPassword(q.ctx, user, change.Password, change.Mechanisms)
	return f.succeeded(err)
}

func createUser(q *request, k admin.Client) (*page, error) {
	p, err := securityForm(q, access.Alter, "Users", link("users"), "Create a user")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Create user", Cancel: link("users"),
		Text:   []string{strings.TrimSpace(connectsText(q, k) + " Permissions come from ACLs.")},
		Fields: append([]*field{{Name: "name", Label: "Name", Required: true, Focus: true}}, passwordFields()...)}
	if !q.submitted(f) {
		return f.show(p)
	}
	name := f.value("name")
	switch _, err := k.Users(q.ctx, name); {
	case err == nil:
		f.fail(&problem{http.StatusConflict, "user " + name + " already exists", "set its password from the list of users"})
	case !errors.Is(err, kerr.ResourceNotFound):
		f.fail(k.ExplainLevel(q.ctx, err))
	case storePassword(q, k, f, name, true):
		return q.done(f.Cancel, "Created user %s.", name)
	}
	return f.show(p)
}

// userForm returns the page of a change to the route's user, who must exist.
func userForm(q *request, k admin.Client, title string) (*page, []admin.User, error) {
	p, err := securityForm(q, access.Alter, "Users", link("users"), title+" "+q.name("user"))
	if err != nil {
		return nil, nil, err
	}
	found, err := k.Users(q.ctx, q.name("user"))
	q.showPassword(q.name("user"))
	return p, found, k.ExplainLevel(q.ctx, err)
}

// showPassword declares a user's password as a fact. A user has no ID, but each password that is set gets new salts,
// which SCRAM discloses to any client.
func (q *request) showPassword(user string) {
	var salts []byte
	if stored, exists := node.Newest(q.server.Broker()).User(user); exists {
		for _, c := range stored.Credentials {
			salts = append(salts, c.Salt...)
		}
	}
	q.shows("Version of the password", checksum(salts))
}

func setPassword(q *request, k admin.Client) (*page, error) {
	p, _, err := userForm(q, k, "Set the password of")
	if err != nil {
		return nil, err
	}
	name := q.name("user")
	f := &form{Submit: "Set password", Cancel: link("users"), Fields: passwordFields(), Text: []string{
		"The old password stops working, and the user's console sessions end. Kafka connections stay open unless `connections.max.reauth.ms` ends them."}}
	f.Fields[0].Focus = true
	if name == q.userName() {
		f.Text = append(f.Text, "This is your own user, so you will have to log in again.")
	}
	if q.submitted(f) && storePassword(q, k, f, name, false) {
		return q.done(f.Cancel, "Changed the password of %s.", name)
	}
	return f.show(p)
}

func deleteUser(q *request, k admin.Client) (*page, error) {
	p, found, err := userForm(q, k, "Delete user")
	if err != nil {
		return nil, err
	}
	name := q.name("user")
	f := &form{Submit: "Delete user", Danger: true, Cancel: link("users"), Fields: []*field{confirmation(name)}, Text: []string{
		"This deletes the user's credentials. Its ACLs and quotas remain, " +
			"and would apply to a new user of the same name.",
		capitalized(changecheck.ConnectionsOutlast) + "."}}
	if name == q.userName() {
		f.Text = append(f.Text, "This is your own user, so you will be logged out.")
	}
	change := &changecheck.User{Name: name, Delete: true}
	if q.confirmed(f, name) && q.approved(k, f, change) && f.succeeded(k.DeleteUsers(q.ctx, found)) {
		return q.done(f.Cancel, "Deleted user %s.", name)
	}
	return f.show(p)
}
