package console

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (u tour) users() {
	wantCredentials := func(want int) {
		u.t.Helper()
		eventually(u.t, func() error {
			all, err := u.admin.DescribeUserSCRAMs(u.t.Context())
			return cmp.Or(err, equal("credentials of carol", len(all["carol"].CredInfos), want))
		})
	}
	u.follow("Security", "Create user")
	u.fill("Name", "carol", "Password", "carol's first secret", "Repeat the password", "carol's first secret")
	u.audit("user-create")
	u.follow("Create user")
	wantCredentials(2)
	u.reloadUntil("carol SCRAM-SHA-256")
	u.audit("users")
	u.follow("Set password of carol")
	u.fill("Password", "carol's second secret", "Repeat the password", "carol's second secret")
	u.audit("user-password")
	u.follow("Set password")
	u.see("Changed the password of carol.")
	u.follow("Delete carol")
	u.audit("user-delete")
	u.fill("Type carol to confirm", "carol")
	u.follow("Delete user")
	wantCredentials(0)
}

func (u tour) acls() {
	u.follow("Security", "ACLs")
	if !u.secured {
		u.see("Authorization is off")
		u.auditBoth("acls-off")
		return
	}
	wantACLs := func(want int) {
		u.t.Helper()
		eventually(u.t, func() error {
			all, err := u.admin.DescribeACLs(u.t.Context(), kadm.NewACLs().Topics("payments").ResourcePatternType(kadm.ACLPatternLiteral).
				Allow("User:bob").AllowHosts().Operations(kadm.OpAny))
			if err != nil {
				return err
			}
			return cmp.Or(all[0].Err, equal("ACLs of bob", len(all[0].Described), want))
		})
	}
	u.follow("Explain access")
	u.choose("Operation", "Produce")
	u.fill("User", "bob", "Resource", "payments")
	u.follow("Explain")
	u.see("Denied.")
	u.auditBoth("acl-explain")
	u.follow("Create the missing ACLs")
	u.auditBoth("acl-create")
	u.follow("Create ACLs")
	u.see(`There is no user "bob"`)
	u.auditBoth("acl-doubt")
	u.follow("Create ACLs anyway")
	wantACLs(2)
	u.reloadUntil("Allow WRITE topic:payments", "Allow DESCRIBE topic:payments")
	u.auditBoth("acls")
	u.follow("Delete")
	u.auditBoth("acl-delete")
	u.fill("Type bob to confirm", "bob")
	u.follow("Delete ACL")
	wantACLs(1)

	u.millrace(u.t, "acl allow erin produce orders")
	u.millrace(u.t, "acl deny erin produce orders --host 10.0.0.7")
	u.open("acls/explain?user=erin&operation=produce&resource=orders")
	u.reloadUntil("It is denied from 10.0.0.7", "Delete the DENY of WRITE")
	u.auditBoth("acl-explain-exception")
}

func (u tour) quotas() {
	wantQuotas := func(want ...float64) {
		u.t.Helper()
		eventually(u.t, func() error {
			all, err := u.admin.DescribeClientQuotas(u.t.Context(), false, []kadm.DescribeClientQuotaComponent{{Type: "user", MatchType: kmsg.QuotasMatchTypeAny}})
			var got []float64
			for _, quota := range all {
				for _, v := range quota.Values {
					got = append(got, v.Value)
				}
			}
			return cmp.Or(err, equal("quotas", got, want))
		})
	}
	u.follow("Security", "Quotas", "Set quotas")
	u.fill("User", "bob", "Produce", "10MB")
	u.audit("quota-create")
	u.follow("Set quotas")
	u.see(`There is no user "bob"`)
	u.audit("quota-doubt")
	u.follow("Set quotas anyway")
	wantQuotas(10e6)
	u.reloadUntil("Edit")
	u.audit("quotas")
	u.follow("Edit")
	u.fill("Produce", "20MB")
	u.audit("quota-edit")
	u.follow("Save quotas")
	wantQuotas(20e6)
	u.follow("Remove")
	u.audit("quota-remove")
	u.fill("Type bob to confirm", "bob")
	u.follow("Remove quotas")
	wantQuotas()
	u.follow("Set quotas", "IP address")
	u.see("Connections", "!Produce")
	u.audit("quota-address")
}
