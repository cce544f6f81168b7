package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
)

// mechanismNames are the names of SCRAM mechanisms by Kafka's numbers.
var mechanismNames = map[kadm.ScramMechanism]string{kadm.ScramSha256: "SCRAM-SHA-256", kadm.ScramSha512: "SCRAM-SHA-512"}

// User is a user with SCRAM credentials.
type User struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
	// Password is set only by a caller that has generated it.
	Password string `json:"password,omitempty"`
	// Warnings are those of the change that has set the password.
	Warnings []string `json:"warnings,omitempty"`

	credentials []kadm.CredInfo
}

// Users returns the named users, or all without names. A missing user is an error.
func (k Client) Users(ctx context.Context, names ...string) ([]User, error) {
	q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range names {
		q.Users = append(q.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	a, err := q.RequestWith(ctx, k)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("describing users: %w", err)
	}
	slices.SortFunc(a.Results, func(x, y kmsg.DescribeUserSCRAMCredentialsResponseResult) int {
		return strings.Compare(x.User, y.User)
	})
	all := []User{}
	for _, d := range a.Results {
		if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
			return nil, UserError{d.User, err, *cmp.Or(d.ErrorMessage, new(""))}
		}
		u := User{User: d.User}
		for _, c := range d.CredentialInfos {
			mechanism := kadm.ScramMechanism(c.Mechanism)
			u.credentials = append(u.credentials, kadm.CredInfo{Mechanism: mechanism, Iterations: c.Iterations})
			u.Mechanisms = append(u.Mechanisms, mechanismNames[mechanism])
		}
		slices.Sort(u.Mechanisms)
		all = append(all, u)
	}
	return all, nil
}

// SetPassword stores a user's SCRAM credentials for the given mechanisms.
func (k Client) SetPassword(ctx context.Context, name, password string, mechanisms []string) (User, error) {
	u := User{User: name}
	var set []kadm.UpsertSCRAM
	for m, known := range mechanismNames {
		if slices.Contains(mechanisms, known) {
			set = append(set, kadm.UpsertSCRAM{User: name, Mechanism: m, Password: password, Iterations: 4096})
			u.Mechanisms = append(u.Mechanisms, known)
		}
	}
	if len(set) != len(mechanisms) || len(set) == 0 {
		return u, &Error{Kind: Invalid, Message: fmt.Sprintf("%q are not distinct SCRAM mechanisms", mechanisms)}
	}
	slices.Sort(u.Mechanisms)
	return u, k.alterUser(ctx, name, nil, set)
}

// alterUser changes credentials one at a time, because Kafka accepts only one per user in a request.
func (k Client) alterUser(ctx context.Context, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	one := func(remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
		altered, err := k.Admin.AlterUserSCRAMs(ctx, remove, set)
		if err != nil {
			return fmt.Errorf("altering user %s: %w", human.Printable(name), err)
		}
		for _, r := range altered {
			if r.Err != nil {
				return UserError{name, r.Err, r.ErrMessage}
			}
		}
		return nil
	}
	for i := range remove {
		if err := one(remove[i:i+1], nil); err != nil {
			return err
		}
	}
	for i := range set {
		if err := one(nil, set[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// DeleteUsers deletes all SCRAM credentials of the users.
func (k Client) DeleteUsers(ctx context.Context, all []User) error {
	for _, u := range all {
		var remove []kadm.DeleteSCRAM
		for _, credential := range u.credentials {
			remove = append(remove, kadm.DeleteSCRAM{User: u.User, Mechanism: credential.Mechanism})
		}
		if err := k.alterUser(ctx, u.User, remove, nil); err != nil {
			return err
		}
	}
	return nil
}
