package console

// gallery takes the pictures of the pages for schemas, users, ACLs and quotas, with data of its own.
func (u tour) gallery() {
	check := func(subject, text, references string) {
		u.open("new-schema")
		u.fill("Subject", subject, "Schema", text, "References", references)
		u.follow("Check compatibility")
	}
	shipment := func(fields string) string {
		return `{"type":"record","name":"Shipment","namespace":"shop","fields":[{"name":"order","type":"long"},{"name":"carrier","type":"string"}` + fields + `]}`
	}
	check("depot", `{"type":"record","name":"Depot","namespace":"shop","fields":[{"name":"city","type":"string"}]}`, "")
	u.follow("Register")
	check("shipments-value", shipment(""), "")
	u.follow("Register")
	check("shipments-value", shipment(`,{"name":"depot","type":["null","Depot"],"default":null}`), "shop.Depot=depot")
	u.follow("Register")
	u.audit("gallery-schema")
	check("shipments-value", shipment(`,{"name":"weight","type":"int"}`), "")
	u.see("Not compatible")
	u.audit("gallery-incompatible")

	for _, command := range []string{"user add carol", "user add dispatch", "acl allow carol consume shipments --group tracking",
		"acl allow dispatch produce shipments-*", "acl deny carol read payments --host 10.0.0.0/8", "quota set --user dispatch --produce 10MB --requests 50"} {
		u.millrace(u.t, command)
	}
	for _, p := range []struct{ name, path, text string }{
		{"subjects", "schemas", "depot"},
		{"compare", "schemas/shipments-value/compare", "Differences"},
		{"compatibility", "schemas/shipments-value/compatibility", "Follow the default"},
		{"users", "users", "dispatch"},
		{"new-user", "new-user", "Repeat the password"},
		{"acls", "acls", "10.0.0.0/8"},
		{"new-acl", "new-acl", "Deny overrides allow"},
		{"explain", "acls/explain?user=carol&resource=shipments&group=track", "closest ACL"},
		{"quotas", "quotas", "10 MB/s"},
		{"new-quota", "new-quota", "Limits"},
	} {
		u.open(p.path)
		u.reloadUntil(p.text)
		u.audit("gallery-" + p.name)
	}
}
