package trial

import (
	"cmp"
	"encoding/json"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// undeleteTopic deletes a topic that has an undelete window, and restores or purges it (O2).
func undeleteTopic(r *round) {
	const protection = "millrace.deletion.protection"
	id := r.createTopic(r.name, 2, "millrace.undelete.window.ms", "86400000", protection, "true")
	written := r.write("before the deletion", r.records(4)...)
	r.atCoordinator(groupKey, "commit", func(addr string) error { return r.commit(addr, id, 3, "") })
	r.change("delete a protected topic", func() error {
		return mustRefuse(r.c.DeleteTopic(r.name), wire.ErrPolicyViolation)
	})
	r.setConfigs(catalog.ResourceTopic, r.name, protection, "false")
	r.change("delete", func() error { return r.c.DeleteTopic(r.name) })
	expectTopicID(r, r.name, wire.UUID{})
	expectRestorable(r, id, true)

	act := func(action, name string) error {
		_, err := requestDeleted(r, adminapi.DeletedTopicsRequest{Action: action, ID: id.String(), Name: name})
		return err
	}
	restored := r.name
	switch r.d.Below(4) {
	case 0:
		r.change("purge", func() error { return act(adminapi.PurgeDeleted, "") })
		r.step("restore a purged topic", func() error {
			return mustRefuse(act(adminapi.UndeleteDeleted, ""), wire.ErrUnknownTopicId)
		})
		r.checkNowAndLater(func() { expectRestorable(r, id, false) })
		return
	case 1:
		r.createTopic(r.name, 1)
		r.step("restore under a name in use", func() error {
			return mustRefuse(act(adminapi.UndeleteDeleted, ""), wire.ErrTopicAlreadyExists)
		})
		restored += "-restored"
	}
	r.change("restore", func() error { return act(adminapi.UndeleteDeleted, restored) })
	if restored == r.name {
		written = append(written, r.write("after the restore", r.records(1)...)...)
		r.step("fetch the committed offset", func() error {
			if err := r.c.Refresh(r.name); err != nil {
				return err
			}
			offset, _, err := r.c.FetchOffset(r.name, r.name, 0)
			return cmp.Or(err, differs("the offset", offset, 3))
		})
	}
	r.checkNowAndLater(func() {
		expectTopicID(r, restored, id)
		expectRestorable(r, id, false)
		r.expectRecords(restored, written)
	})
}

func expectTopicID(r *round, name string, want wire.UUID) {
	r.step("look up "+name, func() error {
		id, err := r.c.TopicID(r.c.Any(), name)
		return cmp.Or(err, mustEqual("the topic id", id, want))
	})
}

func expectRestorable(r *round, id wire.UUID, want bool) {
	r.step("list deleted topics", func() error {
		topics, err := requestDeleted(r, adminapi.DeletedTopicsRequest{Action: adminapi.ListDeleted})
		listed := slices.ContainsFunc(topics, func(t adminapi.DeletedTopic) bool { return t.ID == id.String() })
		return cmp.Or(err, mustEqual("listed", listed, want))
	})
}

func requestDeleted(r *round, asked adminapi.DeletedTopicsRequest) (_ []adminapi.DeletedTopic, err error) {
	q := &wire.DeleteTopicsRequest{TimeoutMs: 4000}
	if q.MillraceDeleted, err = json.Marshal(asked); err != nil {
		return nil, err
	}
	var result adminapi.DeletedTopicsResult
	err = request(r.c, r.c.Any(), q, func(a *wire.DeleteTopicsResponse) error {
		return json.Unmarshal(a.MillraceDeleted, &result)
	})
	return result.Topics, cmp.Or(err, wire.ErrorCode(result.Code).Err())
}
