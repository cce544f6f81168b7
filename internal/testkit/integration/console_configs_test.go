package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
	"millrace/node/config"
)

// listedConfigs returns the configs on all pages of a list.
func listedConfigs(k webtest.Client, path string) map[string]admin.Config {
	all := map[string]admin.Config{}
	for page, pages := 1, 1; page <= pages; page++ {
		var got struct {
			Configs []admin.Config
			List    struct{ Pages int }
		}
		k.Get(fmt.Sprint(path, "?json&page=", page)).Want(200).JSON(&got)
		for _, c := range got.Configs {
			all[c.Name] = c
		}
		pages = got.List.Pages
	}
	return all
}

// applyConfig previews a value and applies it, with a confirmation if one is given.
func applyConfig(k webtest.Client, path, value string, confirmation ...string) {
	k.Form(path).Submit("value", value).Want(200).Form().Submit(confirmation...).Want(303)
}

// awaitConfig waits until a list has a config with a value and a source.
func awaitConfig(t *testing.T, k webtest.Client, path, name, want string) {
	t.Helper()
	webtest.Eventually(t, fmt.Sprintf("%s=%s in %s", name, want, path), func() bool {
		c := listedConfigs(k, path)[name]
		return c.DisplayValue()+" "+admin.DescribeSource(&c) == want
	})
}

func TestEveryTopicConfigCanBeFoundAndSet(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	const list = ordersPage + "configs"
	listed := listedConfigs(k, list)
	for _, name := range config.Names(config.TopicKeys()) {
		if _, ok := listed[name]; !ok {
			t.Errorf("got no row for %s, want one", name)
		}
		k.Get(list+"/"+name).Want(200, "New value")
	}
	lacks(t, k.Get(list+"?q=undelete").Want(200, "Edit millrace.undelete.window.ms"), "only if set")
	k.Get(list+"/nothing").Want(404, "no config")

	const protection = "millrace.deletion.protection"
	on, reset := [2]string{"true", "true set for the topic"}, [2]string{"", "false default"}
	for _, step := range [][2]string{on, reset, on} {
		applyConfig(k, list+"/"+protection, step[0])
		awaitConfig(t, k, list, protection, step[1])
	}
}

func TestBrokerConfigsCanBeEdited(t *testing.T) {
	const name, all, second = "log.cleaner.backoff.ms", "/ui/brokers/all/configs", "/ui/brokers/2/configs"
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{name: "7000"}})
	k := c.Admin()
	defaults, own := listedConfigs(k, all), listedConfigs(k, second)
	for _, key := range config.BrokerKeys() {
		_, forAll := defaults[key.Name]
		if got, ok := own[key.Name]; !ok || got.ReadOnly != key.Fixed || forAll == key.Fixed {
			t.Errorf("%s: got %+v for a broker, and a row for all: %v; want %v", key.Name, got, forAll, !key.Fixed)
		}
	}
	awaitConfig(t, k, all, name, "7000 static broker config")
	applyConfig(k, all+"/"+name, "8s")
	awaitConfig(t, k, second, name, "8000 set for all brokers")
	applyConfig(k, second+"/"+name, "9s")
	awaitConfig(t, k, second, name, "9000 set for the broker")
	awaitConfig(t, k, "/ui/brokers/3/configs", name, "8000 set for all brokers")
	awaitConfig(t, k.On(1), all, name, "8000 set for all brokers")
	applyConfig(k, all+"/"+name, "")
	awaitConfig(t, k.On(1), all, name, "7000 static broker config")
	k.Get(second+"/listeners").Want(422, "cannot be changed at runtime")
	k.Get(all+"/listeners").Want(422, "cannot be changed at runtime")
	k.Form(all+"/"+name).Submit("value", "0").Want(422, "at least 1")

	// A shorter retention is confirmed like a deletion.
	c.Topic("orders", 1)
	preview := k.Form(all+"/log.retention.ms").Submit("value", "30").Want(200, "30 ms", "Type log.retention.ms")
	preview.Form().Submit().Want(422)
	awaitConfig(t, k, all, "log.retention.ms", "604800000 from log.retention.hours")

	c.Stop(1)
	k.Get(second).Want(200, "Broker 2 is down", ">9000<")
	k.Get(second+"/"+name).Want(503, "Broker 2 is down")
}

func TestBrokerConfigsFollowACLs(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	alice := c.User("alice")
	lists := []string{"/ui/brokers/all/configs", "/ui/brokers/1/configs"}
	for _, list := range lists {
		alice.Get(list).Want(403, "DESCRIBE_CONFIGS")
	}
	c.Allow("alice", kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	for _, list := range lists {
		lacks(t, alice.Get(list+"?q=cleaner").Want(200, "log.cleaner.backoff.ms"), ">Edit<")
		post(alice, list+"/log.cleaner.backoff.ms", "value=1&apply=on").Want(403, "ALTER_CONFIGS")
	}
}

// undeleteForm returns the address of the form for the latest deletion of a name.
func undeleteForm(t *testing.T, k webtest.Client, name string) string {
	t.Helper()
	var got struct{ DeletedTopics []struct{ Name, ID string } }
	k.Get("/ui/deleted-topics?json").Want(200).JSON(&got)
	i := slices.IndexFunc(got.DeletedTopics, func(d struct{ Name, ID string }) bool { return d.Name == name })
	if i < 0 {
		t.Fatalf("got the deleted topics %v, want %s", got.DeletedTopics, name)
	}
	return "/ui/deleted-topics/" + got.DeletedTopics[i].ID + "/undelete"
}

func TestDeleteFormSaysWhatFollows(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Topic("orders", 1)
	k, alice := c.Admin(), c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "orders") // she cannot see its configs
	const form, window = ordersPage + "delete", "/ui/brokers/all/configs/millrace.topic.undelete.window.ms"
	alice.Get(form).Want(200, "This deletion is final")
	applyConfig(k, window, "3d")
	kept := alice.Get(form).Want(200, "can be restored for 3 days")
	lacks(t, kept, "is final")

	applyConfig(k, ordersPage+"configs/millrace.undelete.window.ms", "0", "confirm", "orders")
	kept.Form().Submit("confirm", "orders").Want(409, "Undelete window", "This deletion is final")

	applyConfig(k, ordersPage+"configs/millrace.deletion.protection", "true")
	lacks(t, k.Get(form).Want(200, "is protected from deletion", "Change the protection"), "Type orders")
	lacks(t, alice.Get(form).Want(200, "is protected from deletion"), "Change the protection")
	post(k, form, "confirm=orders").Want(422, "is protected from deletion")
	applyConfig(k, ordersPage+"configs/millrace.deletion.protection", "")
	post(k, form, "confirm=orders").Want(303)
	k.Get("/ui/deleted-topics").Want(200, "No deleted topics")
	lacks(t, k.Get("/ui/topics/orders").Want(404), "restored")

	postJSON(k, "/subjects/s/versions", `{"schema":"\"int\""}`).Want(200)
	k.Get("/ui/topics/_schemas/delete").Want(200, "is protected from deletion", "Schema Registry")
	awaitConfig(t, k, "/ui/topics/_schemas/configs", "millrace.deletion.protection", "true default")
}

func TestUndelete(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true,
		Properties: map[string]string{"millrace.topic.undelete.window.ms": "86400000"}})
	k, alice := c.Admin(), c.User("alice")
	c.Topic("orders", 1)
	writeOrders(t, orderProducer(c), 0, "a")
	post(k, ordersPage+"delete", "confirm=orders").Want(303)
	path := undeleteForm(t, k, "orders")
	k.Get("/ui/deleted-topics").Want(200, path, "in 24 h")
	for _, tab := range []string{"", "/records", "/configs"} {
		k.Get("/ui/topics/orders"+tab).Want(404, "was deleted, and can be restored", path)
	}
	k.Get("/ui/topics/orders?json").Want(404, `"error":"topic orders was deleted`)

	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	lacks(t, alice.Get("/ui/deleted-topics").Want(200, "that you may describe"), "orders")
	lacks(t, alice.Get(path).Want(404), "orders")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	alice.Form(path).Submit().Want(403)

	opened := k.Form(path)
	c.Topic("orders", 2) // as a client would create it
	opened.Submit().Want(409, "Another topic has this name")
	restored := k.Get(path).Want(200, "Another topic is named").Form().Submit().Want(303)
	if got := restored.Header.Get("Location"); !strings.HasSuffix(got, "/orders-restored") {
		t.Errorf("got a redirect to %s, want one to orders-restored", got)
	}
	k.Get("/ui/topics/orders-restored/records/0/0/value").Want(200, "a")
	k.Get(path).Want(404, "restored already")
}
