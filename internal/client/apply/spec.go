package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

// The kinds of items. They are part of the ledger's keys and of the JSON output.
const (
	kindTopic   = changecheck.KindTopic
	kindBroker  = changecheck.KindBroker
	kindGroup   = changecheck.KindGroup
	kindMetrics = changecheck.KindMetrics
	kindACL     = "acl"
	kindQuota   = "quota"
	kindUser    = "user"
	kindSchema  = "schema"

	kindNamespace = "namespace"
)

// configTypes has the kinds that have configs.
var configTypes = map[string]kmsg.ConfigResourceType{
	kindTopic: kmsg.ConfigResourceTypeTopic, kindBroker: kmsg.ConfigResourceTypeBroker,
	kindGroup: kmsg.ConfigResourceTypeGroupConfig, kindMetrics: kmsg.ConfigResourceTypeClientMetrics,
}

// allBrokers is the name of the cluster-wide broker configs.
const allBrokers = changecheck.AllBrokers

// ID identifies an item. Key is the name of a config or a limit, and empty for the resource itself.
type ID struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	Key  string `json:"key,omitempty"`
}

func (id ID) resource() ID { return ID{Kind: id.Kind, Name: id.Name} }

func (id ID) config() changecheck.ConfigID { return changecheck.ConfigID(id) }

func (id ID) isConfig() bool { return id.Key != "" && configTypes[id.Kind] != 0 }

func (id ID) String() string {
	return human.OneLine(strings.Join(slices.DeleteFunc([]string{id.Kind, id.Name, id.Key}, func(s string) bool { return s == "" }), " "))
}

func (id ID) compare(other ID) int {
	return slices.Compare([]string{id.Kind, id.Name, id.Key}, []string{other.Kind, other.Name, other.Key})
}

// aclID includes every attribute, since an ACL has no identity besides them.
func aclID(e access.Entry) ID {
	a := admin.ACLs([]access.Entry{e})[0]
	return ID{Kind: kindACL, Name: fmt.Sprintf("%s %q %s %s %s %q from %s", a.Permission, a.Principal, a.Operation, a.Resource, a.Pattern, a.Name, a.Host)}
}

const addressEntity = "ip"

// quotaName has one spelling for each IP address. Millrace returns that one, and Kafka the one that it was given.
func quotaName(entity []admin.QuotaEntity) string {
	var parts []string
	for _, part := range entity {
		if part.Name == nil {
			parts = append(parts, part.Type+"=default")
			continue
		}
		name := *part.Name
		if address, ok := access.Address(name); ok && part.Type == addressEntity {
			name = address
		}
		parts = append(parts, fmt.Sprintf("%s=%q", part.Type, name))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// item is one thing that a file declares.
type item struct {
	ID
	file *file
	line int
	// value is that of a config, a limit, a password or a compatibility level, or describes a namespace.
	value string
	// secret means that value is never shown. opaque means that brokers may refuse to return it.
	secret, opaque bool
	// missing means that a dry run lacks the secret, so that value is unknown.
	missing bool
	// matched is the hash that value is known to have, and differed the last one that it is known not to have.
	matched, differed string

	// partitions and replicas are 0 for the broker's default.
	partitions, replicas int32
	configs              []*item
	acl                  access.Entry
	entity               []admin.QuotaEntity
	mechanisms           []string
	versions             []*version
	namespace            *adminapi.Namespace
	// byRole is changecheck.ACL.ByRole.
	byRole bool
}

func (it *item) position() string { return fmt.Sprintf("%s:%d", it.file.path, it.line) }

const hiddenValue = "(secret)"

func (it *item) shown() string {
	if it.secret {
		return hiddenValue
	}
	return it.value
}

// file is one input file. It has one owner, which no other file has.
type file struct {
	path, owner, cluster string
	// complete means that the file has YAML's end marker, so it is not truncated.
	complete bool
	// endMarkers has the numbers of the lines that are end markers.
	endMarkers []int
	// name and location are the results of locate.
	name, location string
	items          []*item
	// setHash caches the hash of the file's set of secrets.
	setHash string
}

// revision is a digest of what the file declares, apart from its secrets.
func (f *file) revision() string {
	var lines []string
	for _, it := range f.items {
		var line strings.Builder
		fmt.Fprintf(&line, "%q %q %q %q %d %d %q", it.Kind, it.Name, it.Key, it.shown(), it.partitions, it.replicas, it.mechanisms)
		for _, v := range it.versions {
			fmt.Fprintf(&line, " %q %q %v", v.Type, v.Text, v.References)
			if v.unchecked {
				line.WriteString(" unchecked")
			}
		}
		lines = append(lines, line.String())
	}
	slices.Sort(lines)
	sum, separator := sha256.New(), ""
	for _, line := range lines { // not joined first, since schemas can be large
		fmt.Fprint(sum, separator, line)
		separator = "\n"
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Spec is the content of a set of files.
type Spec struct {
	// Skipped has the entries of directories that were not read.
	Skipped []Skipped

	files []*file
	// arguments has the paths that Load was given. It is empty for a part of their files.
	arguments []string
}

// Files returns the paths of the files.
func (s *Spec) Files() (paths []string) {
	for _, f := range s.files {
		paths = append(paths, f.path)
	}
	return paths
}

// HasSchemas reports whether applying the files needs a Schema Registry.
func (s *Spec) HasSchemas() bool {
	return slices.ContainsFunc(s.items(), func(it *item) bool { return it.Kind == kindSchema })
}

func (s *Spec) items() (all []*item) {
	for _, f := range s.files {
		all = append(all, f.items...)
	}
	return all
}

// fileOf returns the file of an owner, or nil.
func (s *Spec) fileOf(owner string) *file {
	for _, f := range s.files {
		if f.owner == owner {
			return f
		}
	}
	return nil
}

// maxProblems limits the lines of an error.
const maxProblems = 20

func listProblems(problems []string) string {
	if len(problems) > maxProblems {
		problems = append(slices.Clone(problems[:maxProblems]), fmt.Sprintf("and %d more", len(problems)-maxProblems))
	}
	return strings.Join(problems, "\n  ")
}
