package web_test

import (
	"testing"

	"millrace/internal/api/health"
	"millrace/internal/server/web/webtest"
)

func TestStopProbe(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	c.Topic("orders", 3)
	if _, err := c.Kadm().CreateTopic(t.Context(), 3, 1, nil, "one-replica"); err != nil {
		t.Fatal(err)
	}
	await := func(what string, status int) {
		t.Helper()
		webtest.Eventually(t, what, func() bool { return c.Stranger().At(c.URL(0)).Get("/stopz").Status == status })
	}
	await("a broker of a healthy cluster can stop, also with a partition's only replica", 200)
	c.Stop(2)
	await("it cannot stop while another is down", 409)
	c.Stranger().At(c.URL(0)).Get("/stopz").Want(409, "the controller quorum would have 1 of 3 voters")
	c.Stranger().At(c.URL(0)).Get("/stopz").Want(409, health.AsBlocker(health.MetadataQuorum, "").Action)
	c.Restart(2)
	await("it can stop once the other has returned", 200)
	c.Stop(1)
	c.Stop(2)
	await("it cannot tell without a quorum", 503)
}
