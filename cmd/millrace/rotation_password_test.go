//go:build unix

package main

import (
	"fmt"
	"strings"
	"testing"
)

// rotatePassword follows the manual from the user shop to shop-2, while an instance of each produces to orders.
func (p *procedure) rotatePassword(old *producer) {
	p.t.Helper()
	p.sh("millrace acl deny shop read orders; millrace quota set --user shop --produce 10MB")
	p.sh("millrace quota set --user shop --client-id app --produce 1MB")
	steps := p.blocks(rotationPage, "Rotating a client's password", 3)
	p.run(steps[0])
	replacement := p.produce("orders", p.as("shop-2")...)
	old.advance(10)
	old.stop()
	p.run(steps[1])
	replacement.advance(10)
	replacement.stop()
	for _, instance := range []*producer{old, replacement} {
		instance.options = p.as("admin") // a further mechanism would not replace the deleted user's
		lost := instance.missing()
		if _, err := instance.acknowledged(); err != nil || len(lost) > 0 {
			p.t.Errorf("an instance has lost %d records and failed with %v, want neither", len(lost), err)
		}
	}
	if got := p.sh("millrace acl list shop-2 --json"); !strings.Contains(got, `"DENY"`) {
		p.t.Errorf("got the ACLs %s for the new user, want the deny ACL among them", got)
	}
	if out, err := p.try("millrace topic list --client-config secure/clients/shop.java.properties"); err == nil {
		p.t.Errorf("the old password got %q, want a refusal", out)
	}
	if got := p.sh("millrace quota list"); strings.Count(got, "user shop") != 2 || strings.Count(got, "user shop-2") != 2 {
		p.t.Errorf("got the quotas %s, want two of shop-2 and none of shop", got)
	}
	p.sh("millrace acl allow '*' produce orders")
	p.run(steps[2])
	if got := p.sh("millrace acl explain shop write orders"); !strings.Contains(got, "shop may not") {
		p.t.Errorf("got %q for the old user, want a denial in spite of the grant to all users", got)
	}
}

// securedCluster starts three brokers from `millrace secure init`, and makes the shell their administrator.
func (p *procedure) securedCluster() {
	p.t.Helper()
	for id := 1; id <= 3; id++ {
		p.address(fmt.Sprintf("broker%d:9093", id))
		p.address(fmt.Sprintf("broker%d:9192", id))
	}
	p.sh(`millrace secure init --nodes 1@broker1:9093,2@broker2:9093,3@broker3:9093 --peers 1@broker1:9192,2@broker2:9192,3@broker3:9192
		for id in 1 2 3; do
			scp -r secure/node-$id broker$id:/etc/millrace/secure
			ssh broker$id 'echo MILLRACE_SECURE=/etc/millrace/secure >>/etc/millrace/environment; systemctl start millrace'
		done
		export MILLRACE_CLIENT_CONFIG=secure/clients/admin.java.properties
		millrace cluster health --wait --timeout 5m`)
}

func TestProcedureClientPassword(t *testing.T) {
	t.Parallel()
	p := newProcedure(t)
	p.securedCluster()
	p.sh(`millrace topic create orders --partitions 3
		millrace secure client shop
		millrace acl allow shop produce orders`)
	p.rotatePassword(p.produce("orders", p.as("shop")...))
}
