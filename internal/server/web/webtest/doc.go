// Package webtest starts brokers with HTTP servers in a test's process, for the tests of the HTTP APIs.
//
//	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true})
//	c.Topic("orders", 3)
//	alice := c.User("alice")
//	c.Allow("alice", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders")
//	alice.On(1).Do("POST", "/t/orders", "hello").Want(200, `"offset":0`)
//
// The package imports millrace, so tests that use it must be external (package X_test). Helpers that change the cluster return once
// every running broker knows of the change.
package webtest
