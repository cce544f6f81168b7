package mirror

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/schemas"
)

func TestJudge(t *testing.T) {
	shared, foreign := evidence{shared: true, truncated: true}, evidence{foreign: true, truncated: true}
	for name, c := range map[string]struct {
		topics  []evidence
		risks   int
		refused bool
	}{
		"common records":                      {[]evidence{shared}, 0, false},
		"a failover of an empty topic":        {[]evidence{{failedOver: true, foreign: true, truncated: true}}, 0, false},
		"nothing to lose":                     {[]evidence{{empty: true, foreign: true}}, 0, false},
		"another cluster":                     {[]evidence{foreign, {empty: true, sameTopic: true}}, 0, true},
		"one topic of its own":                {[]evidence{shared, foreign}, 1, false},
		"each side has begun a registry":      {[]evidence{shared, {topic: catalog.SchemasTopic, foreign: true}}, 0, false},
		"only another registry":               {[]evidence{{topic: catalog.SchemasTopic, foreign: true}}, 0, true},
		"the records that would tell expired": {[]evidence{{truncated: true}, foreign}, 2, false},
		"a partition has no leader":           {[]evidence{{shared: true, uncompared: true}}, 1, false},
		"the same topic, emptied":             {[]evidence{{sameTopic: true, foreign: true, truncated: true}}, 1, false},
		"the same topic, only compacted":      {[]evidence{{sameTopic: true}}, 0, false},
	} {
		risks, err := judge(c.topics)
		if len(risks) != c.risks || errors.Is(err, errUnrelated) != c.refused {
			t.Errorf("%s: got %q and %v, want %d risks and refused %t", name, risks, err, c.risks, c.refused)
		}
	}
}

func TestOffsetAfter(t *testing.T) {
	for name, c := range map[string]struct {
		owner       group.Owner
		theirs, cut int64
		failback    bool
		want        int64
	}{
		"a failback takes the source's": {0, 3, 5, true, 3},
		"a group that is only here":     {0, -1, 5, true, 5},
		"before the cut":                {0, -1, 10, true, 9},
		"without a cut":                 {0, -1, -1, true, 9},
		"a copy follows":                {group.OwnerSource, 3, 5, false, 3},
		"a copy is deleted":             {group.OwnerSource, -1, 5, false, -1},
		"a group that has moved here":   {group.OwnerHere, 3, 5, false, 5},
	} {
		if got := offsetAfter(group.OwnedOffset{Offset: 9, Owner: c.owner}, c.theirs, c.cut, c.failback); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestCompareSchemas(t *testing.T) {
	registry := func(types ...string) *schemas.Image {
		m := new(schemas.Image)
		for i, name := range types {
			key := fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%d","version":1,"magic":1}`, i)
			value := fmt.Appendf(nil, `{"subject":"s%d","version":1,"id":%d,"schema":"\"%s\""}`, i, i+1, name)
			if name != "" {
				m = m.Apply(int64(i), schemas.Record{Key: key, Value: value})
			}
		}
		return m
	}
	ids := func(list []*schemas.Schema) (all []int32) {
		for _, s := range list {
			all = append(all, s.ID)
		}
		return all
	}
	loss := compareSchemas(registry("int", "long", "float", "bytes"), registry("int", "", "string"))
	got := [][]int32{ids(loss.removed), ids(loss.conflicting), ids(loss.reusable)}
	if want := [][]int32{{2, 4}, {3}, {4}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got the removed, conflicting and reusable ids %v, want %v", got, want)
	}
}
