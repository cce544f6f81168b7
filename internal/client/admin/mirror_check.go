package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
)

// MirrorCheck says what a mirror of a source would copy, and what not.
type MirrorCheck struct {
	Cluster    string `json:"cluster"`
	Topics     int    `json:"topics"`
	Partitions int    `json:"partitions"`
	Groups     int    `json:"groups"`
	ACLs       int    `json:"acls"`
	// Bytes is the size of one replica of everything on the source's disks, Needed that of all replicas here, and Free the space
	// that the brokers here have. Each is -1 if it is unknown.
	Bytes    int64           `json:"bytes"`
	Needed   int64           `json:"neededBytes"`
	Free     int64           `json:"freeBytes"`
	Findings []MirrorFinding `json:"findings"`
	// CopiesSettings means that users, quotas and group configs are copied.
	CopiesSettings bool `json:"copiesSettings,omitempty"`
	// Inconclusive means that the brokers have not tried the source, so it is unknown whether a mirror would work.
	Inconclusive bool `json:"inconclusive,omitempty"`
}

// MirrorFinding is something that does not carry over.
type MirrorFinding struct {
	// Kind is "config", "users", "acls", "feature", "disk", "topic", "access", "rolling", or "mirror" for the brokers'
	// dry run.
	Kind    string `json:"kind"`
	Message string `json:"message"`
	// Names are the topics, users or groups that it concerns.
	Names []string `json:"names,omitempty"`
	// Blocking means that the mirror cannot be complete.
	Blocking bool `json:"blocking,omitempty"`
}

// add adds a finding, or names to one with the same message.
func (c *MirrorCheck) add(kind, message string, blocking bool, names ...string) {
	if i := slices.IndexFunc(c.Findings, func(f MirrorFinding) bool { return f.Message == message }); i >= 0 {
		c.Findings[i].Names = append(c.Findings[i].Names, names...)
	} else {
		c.Findings = append(c.Findings, MirrorFinding{kind, message, names, blocking})
	}
}

// read reports whether a request has succeeded, and otherwise notes what stays unknown.
func (c *MirrorCheck) read(what string, err error) bool {
	if err != nil {
		c.add("access", fmt.Sprintf("cannot read %s: %v", what, err), false)
	}
	return err == nil
}

// CheckMirror compares a source with this cluster. It changes neither.
func (k Client) CheckMirror(ctx context.Context, source Client, q *adminapi.MirrorDefineRequest) (*MirrorCheck, error) {
	selects, err := q.Link.Selector()
	if err != nil {
		return nil, &Error{Kind: Invalid, Message: err.Error()}
	}
	there, err := source.Admin.Metadata(ctx)
	if err != nil {
		return nil, &Error{Kind: Rejected, Message: "cannot reach the source: " + err.Error(), Hint: "if it needs TLS or SASL, check --source-config"}
	}
	here, err := k.Admin.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	c := &MirrorCheck{Cluster: there.Cluster, Bytes: -1, Needed: -1, Free: -1, Findings: []MirrorFinding{}}
	maps.DeleteFunc(there.Topics, func(name string, t kadm.TopicDetail) bool { return t.IsInternal || !selects(name) })
	for _, t := range there.Topics.Sorted() {
		c.Topics++
		c.Partitions += len(t.Partitions)
		if here.Topics.Has(t.Topic) && t.Topic != catalog.SchemasTopic {
			c.add("topic", "topics of these names exist here: delete them, or use --exclude or --failback", true, t.Topic)
		}
	}
	served, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, source.Kafka)
	if err != nil {
		return nil, err
	}
	has := func(key kmsg.Key, version int16) bool {
		return slices.ContainsFunc(served.ApiKeys, func(a kmsg.ApiVersionsResponseApiKey) bool { return a.ApiKey == int16(key) && a.MaxVersion >= version })
	}
	if !has(kmsg.Fetch, 10) {
		c.add("feature", "the source is older than Apache Kafka 2.1", true)
	}
	ran := c.dryRun(ctx, k, q) // it finds the collision itself
	c.Inconclusive = !ran
	if !ran && q.Rolling != nil {
		c.add("rolling", "--rolling was not checked, because only the brokers can do that", true)
	}
	if !ran && here.Topics.Has(catalog.SchemasTopic) && there.Topics.Has(catalog.SchemasTopic) {
		c.add("topic", adminapi.MirrorSchemaCollision, true, catalog.SchemasTopic)
	}
	c.checkConfigs(ctx, source, there.Topics.Names())
	c.checkDisks(ctx, source, k, there.Topics, len(here.Brokers))
	c.checkSecurity(ctx, source, k, has)
	c.checkFeatures(ctx, source, has)
	return c, nil
}

// dryRun has the brokers run the mirror's own code against the source, and reports whether they did. They read a file and
// connect to an address of the caller's choice for it, so it needs ALTER. The other checks do not.
func (c *MirrorCheck) dryRun(ctx context.Context, k Client, q *adminapi.MirrorDefineRequest) bool {
	r, err := invokeMirrorJob(ctx, k, adminapi.CallMirrorCheck, q, &q.Job)
	return c.addDryRun(r, err)
}

// addDryRun adds the result of dryRun.
func (c *MirrorCheck) addDryRun(r *adminapi.MirrorReport, err error) bool {
	if adminapi.IsUnknown(err) {
		c.add("mirror", "not checked: whether the brokers can reach the source, and may read its records, groups and ACLs and fence it. "+
			"That needs a current release on the brokers: "+err.Error(), false)
		return false
	}
	err = callError(err)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && r == nil { // a denial by the source comes with a report
		c.add("access", "it is unknown whether the migration can finish: the brokers try the source only for a user with ALTER on this cluster", false)
		return false
	}
	if err != nil {
		c.add("mirror", "the brokers could not try the source: "+err.Error(), true)
		return false
	}
	c.CopiesSettings = r.CopiesSettings
	for _, text := range r.Problems[:max(len(r.Problems)-len(r.TopicProblems), 0)] {
		c.add("mirror", text, true)
	}
	for _, topic := range slices.Sorted(maps.Keys(r.TopicProblems)) {
		c.add("mirror", r.TopicProblems[topic], true, topic)
	}
	for _, f := range r.Rolling {
		c.add("rolling", f.Message, f.Blocking, f.Names...)
	}
	for _, text := range r.Notes {
		c.add("mirror", text, false)
	}
	return true
}

func (c *MirrorCheck) checkConfigs(ctx context.Context, source Client, topics []string) {
	all, err := source.Admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		c.add("access", fmt.Sprintf("cannot read the topics' configs, which needs DESCRIBE_CONFIGS: %v", err), true)
	}
	for _, t := range all {
		for _, v := range t.Configs {
			for _, f := range configFindings(v) {
				c.add(f.Kind, f.Message, false, t.Name)
			}
		}
	}
}

// configFindings returns what an operator must know about one config of a topic at the source.
func configFindings(v kadm.Config) (all []MirrorFinding) {
	add := func(kind, message string) { all = append(all, MirrorFinding{Kind: kind, Message: message}) }
	value := v.MaybeValue()
	beforeBatches := strings.HasPrefix(value, "0.") && !strings.HasPrefix(value, "0.11")
	if v.Key == "message.format.version" && beforeBatches {
		add("feature", "records in a message format from before Kafka 0.11 are converted, and take more space")
	}
	if v.Key == "remote.storage.enable" && value == "true" {
		add("disk", "records in the source's remote storage are copied too, and not counted here")
	}
	why := config.NotMirrored(v.Key)
	if why == "" && v.Value != nil {
		if _, err := config.TopicKey(v.Key).Canonical(value); err != nil {
			add("config", fmt.Sprintf("%s is not copied: %v", v.Key, err))
		}
	} else if v.Source == kmsg.ConfigSourceDynamicTopicConfig {
		add("config", fmt.Sprintf("%s is not copied: %s", v.Key, why))
	}
	return all
}

func (c *MirrorCheck) checkDisks(ctx context.Context, source, target Client, topics kadm.TopicDetails, brokers int) {
	if dirs, err := source.Admin.DescribeAllLogDirs(ctx, nil); c.read("the source's sizes", err) {
		largest := map[TopicPartition]int64{}
		c.Bytes = 0
		dirs.Each(func(d kadm.DescribedLogDir) {
			d.Topics.Each(func(p kadm.DescribedLogDirPartition) {
				key := TopicPartition{Topic: p.Topic, Partition: p.Partition}
				if topics.Has(p.Topic) && p.Size > largest[key] {
					c.Bytes += p.Size - largest[key]
					largest[key] = p.Size
				}
			})
		})
		c.Needed = c.Bytes * int64(min(brokers, catalog.Grown))
	}
	q, free := kmsg.NewPtrDescribeLogDirsRequest(), int64(0)
	for _, shard := range target.Kafka.RequestSharded(ctx, q) {
		a, _ := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		if !c.read("the free space here", shard.Err) || !c.read("the free space here", kerr.ErrorForCode(a.ErrorCode)) {
			return
		}
		for _, d := range a.Dirs {
			free += max(d.UsableBytes, 0)
		}
	}
	c.Free = free
	if c.Needed > free {
		c.add("disk", fmt.Sprintf("the copies need %s, but only %s are free", human.Bytes(c.Needed), human.Bytes(free)), true)
	}
}

func (c *MirrorCheck) checkSecurity(ctx context.Context, source, target Client, has func(kmsg.Key, int16) bool) {
	known, _ := target.Admin.DescribeUserSCRAMs(ctx) // without it, all users are listed
	var users kadm.DescribedUserSCRAMs
	if has(kmsg.DescribeUserSCRAMCredentials, 0) {
		var err error
		users, err = source.Admin.DescribeUserSCRAMs(ctx)
		c.read("the source's users", err)
	}
	for _, name := range sortedKeys(users) {
		if _, exists := known[name]; !exists && !c.CopiesSettings {
			c.add("users", "passwords cannot be read: create these users with `millrace user add`", false, name)
		}
	}
	all := func(k Client) (*kmsg.DescribeACLsResponse, error) {
		q := &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
		a, err := q.RequestWith(ctx, k.Kafka)
		if err != nil {
			return nil, err
		}
		return a, kerr.ErrorForCode(a.ErrorCode)
	}
	acls, err := all(source)
	if errors.Is(err, kerr.SecurityDisabled) || !c.read("the source's ACLs, so the mirror needs --skip-acls", err) {
		return
	}
	others := map[string]bool{}
	for _, r := range acls.Resources {
		for _, a := range r.ACLs {
			name := strings.TrimPrefix(a.Principal, "User:")
			c.ACLs++
			if name != "*" && !strings.HasPrefix(a.Principal, access.GroupPrefix) && users[name].User == "" && known[name].User == "" {
				others[name] = true
			}
		}
	}
	if len(others) > 0 {
		c.add("users", "these principals have ACLs but no SCRAM password: set up their certificates, tokens or passwords here", false, sortedKeys(others)...)
	}
	if _, err := all(target); errors.Is(err, kerr.SecurityDisabled) {
		c.add("acls", "the source has an authorizer and this cluster has none: ACLs are copied, but not enforced", false)
	} else {
		c.add("acls", "super.users and allow.everyone.if.no.acl.found are not copied, nor is "+config.GroupsClaim+": clients that rely on them need the same here", false)
	}
}

func (c *MirrorCheck) checkFeatures(ctx context.Context, source Client, has func(kmsg.Key, int16) bool) {
	groups, err := source.Admin.ListGroups(ctx)
	c.read("the source's groups", err)
	for _, g := range groups.Sorted() {
		if g.ProtocolType == "share" {
			c.add("feature", "unless a planned failover from Millrace carries their finished records, share groups get only their "+
				"start offsets: records that were acknowledged above these are delivered again", false, g.Group)
		} else {
			c.Groups++
		}
	}
	if has(kmsg.ListTransactions, 0) {
		listed, err := source.Admin.ListTransactions(ctx, nil, nil)
		if c.read("the source's transactional ids", err) && len(listed) > 0 {
			c.add("feature", "transactional ids are not copied: their producers get new ids when they restart", false, sortedKeys(listed)...)
		}
	}
	if has(kmsg.DescribeClientQuotas, 0) {
		quotas, err := source.Admin.DescribeClientQuotas(ctx, false, nil)
		if c.read("the source's quotas", err) && len(quotas) > 0 && !c.CopiesSettings {
			c.add("feature", "quotas are not copied: use `millrace quota export` and `quota import`", false)
		}
	}
	if tokens, _ := source.Admin.DescribeDelegationTokens(ctx); len(tokens) > 0 { // it fails where they are off
		c.add("feature", "delegation tokens are not copied: their owners must create new ones", false)
	}
}
