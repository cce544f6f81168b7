package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

type quotaList struct {
	Quotas []quotaRow `json:"quotas"`
	List   *listing   `json:"list"`
	// Labels are the headers of the columns.
	Labels    []string `json:"-"`
	MayChange bool     `json:"-"`
}

type quotaRow struct {
	admin.Quota
	// Values has an entry for each label, which is empty if that limit is not set.
	Values       []string `json:"-"`
	Edit, Remove string   `json:"-"`
}

func quotaLabel(kind admin.QuotaKind) string {
	if kind.Name == "changes" {
		return "Partition changes"
	}
	return strings.ToUpper(kind.Name[:1]) + kind.Name[1:]
}

// entityQuery identifies an entity in an address, by the names of the command's flags.
func entityQuery(of admin.Quota) string {
	query := url.Values{}
	for _, part := range of.Entity {
		if part.Name == nil {
			query.Set("each-"+part.Type, "on")
		} else {
			query.Set(part.Type, *part.Name)
		}
	}
	return query.Encode()
}

func listQuotas(q *request, k admin.Client) (*page, error) {
	if err := q.requireOnCluster(access.DescribeConfigs); err != nil {
		return deniedTab("Quotas", err)
	}
	all, err := k.ListQuotas(q.ctx)
	if err != nil {
		return nil, err
	}
	d := &quotaList{Quotas: []quotaRow{}, MayChange: q.mayOnCluster(access.AlterConfigs)}
	all, d.List = paginate(q, "quotas", all, func(of admin.Quota) string { return of.Name }, nil)
	for _, kind := range admin.QuotaKinds {
		d.Labels = append(d.Labels, quotaLabel(kind))
	}
	for _, of := range all {
		query := "?" + entityQuery(of)
		d.Quotas = append(d.Quotas, quotaRow{of, quotaValues(of), link("quotas", "edit") + query, link("quotas", "remove") + query})
	}
	p := securityPage("Quotas", "quotas", d)
	p.Refresh = refreshSeconds
	if d.MayChange {
		p.Actions = []anchor{{"Set quotas", link("new-quota"), "primary"}}
	}
	return p, nil
}

// quotaValues formats an entity's limits, in the order of admin.QuotaKinds.
func quotaValues(of admin.Quota) []string {
	values := make([]string, len(admin.QuotaKinds))
	for i, kind := range admin.QuotaKinds {
		if v, ok := of.Quotas[kind.Key]; ok {
			values[i] = kind.Format(v)
		}
	}
	return values
}

func limitField(kind admin.QuotaKind, value string) *field {
	return &field{Name: kind.Name, Label: quotaLabel(kind), Value: value, Shows: true,
		Hint: strings.ToUpper(kind.Help[:1]) + kind.Help[1:] + "."}
}

// quotaChanges returns the operations for the fields that the user has edited. current has the entity's limits.
func quotaChanges(f *form, current admin.Quota) (ops []kadm.AlterClientQuotaOp) {
	for i, now := range quotaValues(current) {
		kind := admin.QuotaKinds[i]
		if !f.has(kind.Name) {
			continue
		}
		in := f.Field(kind.Name)
		value := strings.TrimSpace(in.Value)
		if value == now {
			continue
		}
		op := kadm.AlterClientQuotaOp{Key: kind.Key, Remove: value == ""}
		if !op.Remove {
			var err error
			if op.Value, err = kind.Parse(value); err != nil {
				in.Error = err.Error()
			}
		}
		ops = append(ops, op)
	}
	return ops
}

// entityTypes are the parts of an entity, with their labels.
var entityTypes = [...]struct{ name, label, each string }{
	{"user", "User", "Each user"}, {"client-id", "Client ID", "Each client ID"}, {"ip", "IP address", "Each IP address"},
}

// chosenEntity reads the entity from the form of createQuota.
func chosenEntity(f *form) (entity kadm.ClientQuotaEntity) {
	for _, t := range entityTypes {
		if !f.has(t.name) {
			continue
		}
		switch name, each := f.value(t.name), f.value("each-"+t.name) != ""; {
		case name != "" && each:
			f.Field(t.name).Error = "Enter a name or select “" + t.each + "”, not both."
		case name != "":
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: t.name, Name: &name})
		case each:
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: t.name})
		}
	}
	if len(entity) == 0 && f.valid() {
		f.Fields[0].Error = "Choose a user, a client ID or an IP address."
	}
	return entity
}

func createQuota(q *request, k admin.Client) (*page, error) {
	p, err := securityForm(q, access.AlterConfigs, "Quotas", link("quotas"), "Set quotas")
	if err != nil {
		return nil, err
	}
	f, forAddress := q.newQuotaForm()
	p.Tab, p.Tabs = "User or client ID", []anchor{
		{Label: "User or client ID", URL: link("new-quota")}, {Label: "IP address", URL: link("new-quota") + "?ip="},
	}
	if forAddress {
		p.Tab = p.Tabs[1].Label
	}
	if q.submitted(f) {
		entity, ops := chosenEntity(f), quotaChanges(f, admin.Quota{})
		if len(ops) == 0 {
			f.Fields[slices.IndexFunc(f.Fields, isLimit)].Error = "Enter at least one limit."
		}
		if f.valid() && q.addsLimits(k, f, entity) && q.approved(k, f, changecheck.QuotaChanges(entity, ops)...) {
			if set, err := k.AlterQuotas(q.ctx, entity, ops); f.succeeded(err) {
				return q.done(f.Cancel, "Set %s of %s.", count(int64(len(ops)), "quota"), set.Name)
			}
		}
	}
	p.Template, p.Data, p.Status = "quota-form", quotaFormView{f, forAddress}, f.status()
	return p, nil
}

// quotaFormView is the data of quota-form.html.
type quotaFormView struct {
	*form
	ForAddress bool `json:"-"`
}

func isLimit(in *field) bool {
	return slices.ContainsFunc(admin.QuotaKinds, func(kind admin.QuotaKind) bool { return kind.Name == in.Name })
}

// newQuotaForm returns the form for an IP address or for the other entities, with only the limits that they can have.
// The address may fill it in. A posted value that does not belong to it is an error, and is not ignored.
func (q *request) newQuotaForm() (f *form, forAddress bool) {
	given := func(name string) bool { return q.r.PostForm.Get(name) != "" }
	forAddress = q.query.Has("ip") || given("ip") || given("each-ip")
	entityType := "user"
	if forAddress {
		entityType = "ip"
	}
	f = &form{Submit: "Set quotas", Cancel: link("quotas")}
	for _, t := range entityTypes {
		if (t.name == "ip") == forAddress || given(t.name) || given("each-"+t.name) {
			f.Fields = append(f.Fields, &field{Name: t.name, Label: t.label, Value: q.query.Get(t.name)},
				&field{Name: "each-" + t.name, Label: t.each, Type: "checkbox"})
		}
	}
	for _, kind := range admin.QuotaKinds {
		in := limitField(kind, q.query.Get(kind.Name))
		in.Shows = false
		if kind.AppliesTo(entityType) || given(kind.Name) {
			f.Fields = append(f.Fields, in)
		}
	}
	return f, forAddress
}

// addsLimits refuses the form of createQuota if it would replace a limit, which it has not shown. A program's POST acts
// on the present state.
func (q *request) addsLimits(k admin.Client, f *form, entity kadm.ClientQuotaEntity) bool {
	if !q.r.PostForm.Has(shownField) {
		return true
	}
	all, err := k.ListQuotas(q.ctx)
	if !f.succeeded(err) {
		return false
	}
	var chosen admin.Quota
	for _, part := range entity {
		chosen.Entity = append(chosen.Entity, admin.QuotaEntity{Type: part.Type, Name: part.Name})
	}
	i := slices.IndexFunc(all, func(of admin.Quota) bool { return entityQuery(of) == entityQuery(chosen) })
	if i < 0 {
		return true
	}
	for j, now := range quotaValues(all[i]) {
		if !f.has(admin.QuotaKinds[j].Name) {
			continue
		}
		if in := f.Field(admin.QuotaKinds[j].Name); now != "" && strings.TrimSpace(in.Value) != "" {
			in.Error = "This limit is already " + now + "."
			f.refuse(&problem{http.StatusConflict, all[i].Name + " has such a limit already",
				"nothing was done; to change it, choose Edit in the list of quotas"})
		}
	}
	return f.valid()
}

// quotaForm returns the page of a change to the quotas of the entity in the address.
func quotaForm(q *request, k admin.Client, title string) (p *page, of admin.Quota, entity kadm.ClientQuotaEntity, err error) {
	if p, err = securityForm(q, access.AlterConfigs, "Quotas", link("quotas"), title); err != nil {
		return nil, of, nil, err
	}
	all, err := k.ListQuotas(q.ctx)
	if err != nil {
		return nil, of, nil, err
	}
	asked := q.r.URL.Query()
	asked.Del("json")
	i := slices.IndexFunc(all, func(of admin.Quota) bool { return entityQuery(of) == asked.Encode() })
	if i < 0 {
		return nil, of, nil, &problem{Status: http.StatusNotFound, Message: "these quotas do not exist, or have been removed"}
	}
	for _, part := range all[i].Entity {
		entity = append(entity, kadm.ClientQuotaEntityComponent{Type: part.Type, Name: part.Name})
	}
	p.Title += " " + all[i].Name
	return p, all[i], entity, nil
}

func editQuota(q *request, k admin.Client) (*page, error) {
	p, of, entity, err := quotaForm(q, k, "Quotas of")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Save quotas", Cancel: link("quotas"), Text: []string{"Each broker enforces these limits separately. Empty a field to remove its limit."}}
	for i, value := range quotaValues(of) {
		if kind := admin.QuotaKinds[i]; kind.AppliesTo(entity[0].Type) {
			f.Fields = append(f.Fields, limitField(kind, value))
		}
	}
	if !q.submitted(f) {
		return f.show(p)
	}
	hasLimit := func(in *field) bool { return strings.TrimSpace(in.Value) != "" }
	switch ops := quotaChanges(f, of); {
	case !f.valid():
	case !slices.ContainsFunc(f.Fields, hasLimit):
		q.redirect(link("quotas", "remove") + "?" + entityQuery(of))
		return nil, nil
	case len(ops) == 0:
		return q.done(f.Cancel, "The quotas of %s are unchanged.", of.Name)
	case q.approved(k, f, listedQuotaChanges(entity, ops)...):
		if _, err := k.AlterQuotas(q.ctx, entity, ops); f.succeeded(err) {
			return q.done(f.Cancel, "Changed %s of %s.", count(int64(len(ops)), "quota"), of.Name)
		}
	}
	return f.show(p)
}

func listedQuotaChanges(entity kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) []changecheck.Change {
	changes := changecheck.QuotaChanges(entity, ops)
	for _, ch := range changes {
		ch.(*changecheck.Quota).Listed = true
	}
	return changes
}

func removeQuota(q *request, k admin.Client) (*page, error) {
	p, of, entity, err := quotaForm(q, k, "Remove the quotas of")
	if err != nil {
		return nil, err
	}
	name := of.Name
	if len(entity) == 1 && entity[0].Name != nil {
		name = *entity[0].Name
	}
	f := &form{Submit: "Remove quotas", Danger: true, Cancel: link("quotas"), Fields: []*field{confirmation(name)}, Text: []string{
		"This removes " + count(int64(len(of.Quotas)), "limit") + ". " +
			"The next most specific quotas then apply, or none.",
		capitalized(changecheck.ThrottleOutlasts) + "."}}
	for i, value := range quotaValues(of) {
		q.shows(quotaLabel(admin.QuotaKinds[i]), value)
	}
	if q.confirmed(f, name) {
		ops, err := k.QuotaRemovals(q.ctx, entity)
		if f.succeeded(err) && q.approved(k, f, changecheck.QuotaChanges(entity, ops)...) {
			if _, err := k.AlterQuotas(q.ctx, entity, ops); f.succeeded(err) {
				return q.done(f.Cancel, "Removed the quotas of %s.", of.Name)
			}
		}
	}
	return f.show(p)
}
