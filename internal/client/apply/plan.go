package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// Options say what a run may do.
type Options struct {
	// Prune deletes what a file owns and no longer declares.
	Prune bool
	// Adopt makes a file the owner of all that it declares. With Prune it also covers all that its owner has declared before.
	Adopt bool
	// Release removes what a file no longer declares from the ledger, and leaves it in the cluster. It excludes Prune.
	Release bool
	// DeferSecrets sets only the secrets that were never applied, and computes no hash. Cluster.ApplySecrets does the rest.
	DeferSecrets bool
	// AtStart leaves alone a user that was changed or deleted by other means, unless its declared password is new.
	AtStart bool
	// ResetSecrets sets secrets even if they are the ones that were last applied.
	ResetSecrets bool
	// DryRun accepts that the caller is not authorized to have the changes validated.
	DryRun bool
	// AllowDataLoss has path.Match patterns for the resources whose records may be removed.
	AllowDataLoss []string
	AllowLockout  bool
	// AllowWidening accepts removals of ACLs after which clients may do more.
	AllowWidening bool
}

// The actions of changes.
const (
	Create = "create"
	Update = "update"
	Delete = "delete"
)

// Change is a difference between the files and the cluster.
type Change struct {
	Action string `json:"action"`
	ID
	Owner string `json:"owner"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
	Note  string `json:"note,omitempty"`
	// DataLoss, Lockout and Widening are the reasons for which the change needs consent.
	DataLoss string   `json:"dataLoss,omitempty"`
	Lockout  string   `json:"lockout,omitempty"`
	Widening string   `json:"widening,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Sent means that the cluster has accepted the change.
	Sent bool `json:"sent"`

	// item is nil for a deletion, and found for a creation.
	item    *item
	found   *found
	version *version
	// topicID is that of a topic which this change has created.
	topicID string
	// declared is the brokers' response to the declaration of a namespace.
	declared *adminapi.NamespaceStatus
}

// Subject names what is changed.
func (ch *Change) Subject() string {
	switch {
	case ch.Kind != kindACL:
		return ch.ID.String()
	case ch.item != nil:
		return "acl: " + admin.DescribeACL(&ch.item.acl)
	}
	return "acl: " + admin.DescribeACL(&ch.found.acl)
}

// Plan is the result of a comparison.
type Plan struct {
	Cluster string    `json:"cluster"`
	Changes []*Change `json:"changes"`
	Kept    []Kept    `json:"kept"`
	// Unowned counts the declared items that existed before, and that are therefore never pruned. Adopted counts those that
	// Options.Adopt takes over.
	Unowned int `json:"unowned"`
	Adopted int `json:"adopted"`
	// Unverified lists the secrets that equal those which were last applied, but could not be compared with the cluster's.
	Unverified []ID `json:"unverified"`
	// LeftAlone names the users that differ, and that Options.AtStart keeps as they are.
	LeftAlone []string `json:"-"`
	// MissingSecrets lists the values that a dry run could neither compare nor validate.
	MissingSecrets []ID `json:"missingSecrets,omitempty"`
	// Released counts the items that Options.Release removes from the ledger.
	Released   int          `json:"released,omitempty"`
	Superseded []Superseded `json:"superseded,omitempty"`
	Skipped    []Skipped    `json:"skipped,omitempty"`
	// OtherCredentials lists the mechanisms, as ID.Key, that a declared user has and its file omits.
	OtherCredentials []ID `json:"otherCredentials,omitempty"`

	spec    *Spec
	options Options
	ledger  *ledger
	state   *state
	// limits is nil unless the plan changes a namespace.
	limits *plannedLimits
	// origins has the origin of each file; see identifyFiles.
	origins map[*file]string
	// entries are written to the ledger before the first change.
	entries []entry
	// replaced has the records of type recordReplaced that the changes need.
	replaced []entry
	// havePassword has the result for each user whose password the cluster has compared.
	havePassword map[string]bool
	problems     []string
}

// Size counts the changes and the records that the plan keeps in memory.
func (p *Plan) Size() int { return len(p.Changes) + len(p.entries) + len(p.ledger.records) }

func (p *Plan) fail(it *item, format string, args ...any) {
	p.problems = append(p.problems, fmt.Sprintf("%s: %v: ", it.position(), it.ID)+fmt.Sprintf(format, args...))
}

func (p *Plan) refusal() error {
	if len(p.problems) == 0 {
		return nil
	}
	return &admin.Error{Kind: admin.Rejected, Message: listProblems(p.problems), Hint: "nothing was changed"}
}

// Plan compares files with the cluster, and has the changes validated. It writes nothing.
func (c *Cluster) Plan(ctx context.Context, spec *Spec, o Options) (*Plan, error) {
	p, err := c.compare(ctx, spec, o)
	if err != nil {
		return nil, err
	}
	if err := c.check(ctx, p); err != nil {
		return nil, err
	}
	c.markDeletedTopics(ctx, p)
	if err := c.planLimits(ctx, p); err != nil {
		return nil, err
	}
	if err := c.validate(ctx, p); err != nil {
		return nil, err
	}
	if p.limits != nil {
		p.checkLimits()
		c.warnOfLimits(ctx, p)
	}
	return p, p.refusal()
}

func (c *Cluster) compare(ctx context.Context, spec *Spec, o Options) (_ *Plan, err error) {
	p := &Plan{Changes: []*Change{}, Kept: []Kept{}, Unverified: []ID{}, Skipped: spec.Skipped, spec: spec, options: o}
	if p.ledger, err = c.readLedger(ctx); err != nil {
		return nil, err
	}
	items, dropped := spec.items(), p.drops()
	orphans := p.orphans()
	undeclared := slices.Concat(dropped, orphans)
	var ids []ID
	for _, it := range items {
		ids = append(ids, it.ID)
	}
	for _, d := range undeclared {
		ids = append(ids, d.ID)
	}
	if p.state, err = c.observe(ctx, ids); err != nil {
		return nil, err
	}
	p.Cluster = p.state.cluster
	p.checkFiles()
	if len(p.problems) > 0 {
		return nil, p.refusal()
	}
	p.identifyFiles()
	unchanged, err := c.unchangedSecrets(ctx, p, items)
	if err != nil {
		return nil, err
	}
	c.comparePasswords(ctx, p, items, unchanged)
	planned := map[ID]string{}
	for i, it := range items {
		if err := p.state.whyUnknown(it.ID); err != nil {
			p.fail(it, "its state is unknown: %v", err)
			continue
		}
		p.claim(it)
		if planned[it.ID] == "" && it.Kind != kindSchema {
			p.compareItem(it, unchanged[i])
		}
		planned[it.ID] = it.file.owner
		p.listUncompared(it)
	}
	c.observeDroppedSchemas(ctx, p.state, undeclared)
	p.prune(dropped, planned)
	p.listOrphans(orphans, planned)
	if err := c.compareSchemas(ctx, p); err != nil {
		return nil, err
	}
	return p, nil
}

func (p *Plan) checkFiles() {
	for _, f := range p.spec.files {
		switch {
		case f.cluster != "" && f.cluster != p.Cluster:
			p.problems = append(p.problems, fmt.Sprintf("%s is for the cluster %s, but this is the cluster %s", f.path, f.cluster, p.Cluster))
		case p.options.Prune && !f.complete:
			p.problems = append(p.problems, f.path+" may be truncated: to be pruned, a file must end with the line `...`")
		case p.options.Release && !f.complete:
			p.problems = append(p.problems, f.path+" may be truncated: for --release, a file must end with the line `...`")
		}
	}
}

// listUncompared adds what the comparison of an item leaves out.
func (p *Plan) listUncompared(it *item) {
	if it.missing {
		p.MissingSecrets = append(p.MissingSecrets, it.ID)
	}
	if f := p.state.items[it.ID]; f != nil {
		for _, mechanism := range f.mechanisms {
			if !slices.Contains(it.mechanisms, mechanism) {
				p.OtherCredentials = append(p.OtherCredentials, ID{it.Kind, it.Name, mechanism})
			}
		}
	}
}

func (p *Plan) compareItem(it *item, secretUnchanged bool) {
	if p.leavesAlone(it) {
		p.LeftAlone = append(p.LeftAlone, it.Name)
		return
	}
	f := p.state.items[it.ID]
	ch := &Change{Action: Update, ID: it.ID, Owner: it.file.owner, To: it.shown(), item: it, found: f}
	if f == nil {
		ch.Action = Create
	}
	switch {
	case it.Kind == kindTopic && it.Key == "":
		if !p.compareTopic(ch) {
			return
		}
	case it.Kind == kindTopic && p.state.items[it.resource()] == nil:
		return // part of the topic's creation
	case f == nil:
		if inherited := p.state.configs[it.ID]; inherited != nil && inherited.Value != nil && *inherited.Value != "" && !it.secret {
			ch.Note = inheritedNote + *inherited.Value
		}
	case it.Kind == kindACL:
		return
	case f.hidden && secretUnchanged && containsAll(f.mechanisms, it.mechanisms):
		same, compared := p.havePassword[it.Name]
		compared = compared && it.Kind == kindUser
		if compared && !same {
			ch.From, ch.Note = hiddenValue, "the password was changed by other means"
			break
		}
		if !compared && !it.missing && !p.options.DeferSecrets {
			p.Unverified = append(p.Unverified, it.ID)
		}
		return
	case f.hidden:
		ch.From = hiddenValue
		if r := p.ledger.secret(it.ID); r == nil || r.Hash == "" {
			ch.Note = "the present value cannot be read, and may be the same"
		}
	case it.missing || sameValue(p.state.configs[it.ID], f.value, it.value):
		return
	default:
		ch.From = p.shownValue(it.ID, f)
		if it.secret {
			ch.From = hiddenValue
		}
	}
	p.Changes = append(p.Changes, ch)
}

// shownValue hides a present value that was applied as a secret.
func (p *Plan) shownValue(id ID, f *found) string {
	if r := p.ledger.secret(id); f.hidden || (r != nil && r.Secret) {
		return hiddenValue
	}
	return f.value
}

// compareTopic completes the change of a topic, and reports whether there is one.
func (p *Plan) compareTopic(ch *Change) bool {
	it, f := ch.item, ch.found
	switch {
	case f == nil:
		var parts []string
		if it.partitions > 0 {
			parts = append(parts, human.Count(int(it.partitions), "partition"))
		}
		if it.replicas > 0 {
			parts = append(parts, human.Count(int(it.replicas), "replica"))
		}
		for _, c := range it.configs {
			parts = append(parts, c.Key+"="+c.shown())
		}
		ch.To = strings.Join(parts, ", ")
		return true
	case it.replicas != 0 && it.replicas != f.replicas:
		p.fail(it, "the replication factor is %d, and apply cannot change it to %d; reassign the partitions with `millrace move`", f.replicas, it.replicas)
	case it.partitions != 0 && it.partitions < f.partitions:
		p.fail(it, "it has %d partitions, which cannot be reduced to %d", f.partitions, it.partitions)
	case it.partitions > f.partitions:
		ch.From, ch.To = human.Count(int(f.partitions), "partition"), human.Count(int(it.partitions), "partition")
		ch.Note = "keys will map to other partitions, so a key's new records are not ordered after its old ones; this cannot be undone"
		return true
	}
	return false
}

// sameValue compares by the type of a config, since brokers return values in their own form. described is nil for other items.
func sameValue(described *kmsg.DescribeConfigsResponseResourceConfig, a, b string) bool {
	if a == b || described == nil {
		return a == b
	}
	key := config.Key{Kind: config.Kind(described.ConfigType)}
	a, errA := key.Canonical(a)
	b, errB := key.Canonical(b)
	switch {
	case cmp.Or(errA, errB) != nil:
		return false
	case key.Kind == config.Double:
		x, _ := strconv.ParseFloat(a, 64) // Canonical has parsed both
		y, _ := strconv.ParseFloat(b, 64)
		return x == y
	case strings.HasSuffix(described.Name, "cleanup.policy"):
		return config.SameSet(a, b)
	}
	return a == b
}
