// Package console tests the web console in Chromium, on clusters of three broker processes. `make console` runs the tests, and
// `make screenshots` runs the same tasks to save a picture of every page.
//
// A task does what a user would: it finds links, buttons and fields by their labels. It then checks the effect through Kafka's
// protocol. Tasks wait for conditions, never for a time.
//
// A task calls audit on each page that it reaches. That runs axe-core, and checks that the page fits 320 px and that no user's text
// became markup. The open cluster is audited in light and the secured one in dark. A script error, a violation of the Content
// Security Policy or a dialog fails the test at any time.
//
// Automatic updates are paused except where they are tested, so that a page does not change during its audit. Chromium resolves no
// host names but localhost, and visits only the servers of the test.
//
// TestSingleSignOn starts npm's oidc-provider, and logs in through a load balancer and by the command line's device flow.
// TestExpiredSession does too, and takes over a minute.
package console
