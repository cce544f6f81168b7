package console

import (
	"slices"

	"millrace/node/access"
)

func securityRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET users", handler: withAdmin(listUsers)},
			{pattern: "GET acls", handler: withAdmin(listACLs)},
			{pattern: "GET acls/explain", handler: withAdmin(explainAccess)},
			{pattern: "GET quotas", handler: withAdmin(listQuotas)},
		},
		formRoutes("new-user", withAdmin(createUser)),
		formRoutes("users/{user}/password", withAdmin(setPassword)),
		formRoutes("users/{user}/delete", withAdmin(deleteUser)),
		formRoutes("new-acl", withAdmin(createACLs)),
		formRoutes("acls/delete", withAdmin(deleteACL)),
		formRoutes("new-quota", withAdmin(createQuota)),
		formRoutes("quotas/edit", withAdmin(editQuota)),
		formRoutes("quotas/remove", withAdmin(removeQuota)),
	)
}

// securityPage returns a page with the tabs of the section.
func securityPage(tab, template string, data any) *page {
	return &page{Section: "Security", Title: "Security", Tab: tab, Template: template, Data: data, Assets: []string{"security.css"}, Tabs: []anchor{
		{Label: "Users", URL: link("users")}, {Label: "ACLs", URL: link("acls")},
		{Label: "Explain access", URL: link("acls", "explain")}, {Label: "Quotas", URL: link("quotas")},
	}}
}

// securityForm returns the page of a change below a tab, if the user has the ACL on the cluster that the change needs.
func securityForm(q *request, to access.Operation, tab, address, title string) (*page, error) {
	if err := q.requireOnCluster(to); err != nil {
		return nil, err
	}
	return &page{Section: "Security", Title: title, Crumbs: []anchor{{Label: tab, URL: address}}, Assets: []string{"security.css"}}, nil
}

func (q *request) mayOnCluster(to access.Operation) bool {
	return q.may(to, access.Cluster, access.ClusterName)
}

func (q *request) requireOnCluster(to access.Operation) error {
	return q.require(to, access.Cluster, access.ClusterName)
}

// deniedTab is the page of a tab that the user may not see. It keeps the tabs, since the others need different ACLs.
func deniedTab(tab string, err error) (*page, error) {
	why := explain(err)
	p := securityPage(tab, "problem", why)
	p.Status = why.Status
	return p, nil
}
