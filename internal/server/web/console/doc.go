// Package console is the web console, served under /ui/. Pages are rendered on the server with html/template. Links and forms work
// without script; assets/console.js adds live updates, search as you type, and the theme switch.
//
// # Adding a page
//
//  1. Write a handler that returns a [page], and list it in its section's routes. [routes] joins the sections, and [sections] is
//     the navigation. A page about a topic starts from topicPage, which has the tabs.
//  2. Write templates/NAME.html. It defines "content", which is executed with the page's Data. Data is also the response to
//     ?json, so tag what only the template needs with `json:"-"`.
//  3. Add the page to TestPages, and look at it in light, in dark and at 320 px.
//
// A handler returns errors as they are: [explain] turns those of package admin, Kafka's error codes and a [problem] into a page.
// After a change it returns [request.done], which redirects and shows a message.
//
// # Components
//
//	list.go     search, sorting and pages of 100 rows   templates "search", "th", "pager", "no-match"
//	form.go     forms with errors, typed confirmation   templates "form", "field"; form.html is a whole page
//	preview.go  previews of forms, times                templates "choice", "apply"
//	chart.go    SVG line charts                         template "chart"
//	page.go     title, breadcrumbs, tabs, actions       layout.html; template "badge"
//	format.go   text, numbers, sizes, times, links      the functions of templates
//
// The templates are in components.html, which also shows "empty", "progress" and "diff". assets/console.css has the classes: card, table,
// facts, stats, notice, button, and a few more.
//
// # Rules
//
// Authorization. Data comes through the user's Kafka client ([request.admin]), so the broker applies the ACLs. Whatever is read
// from the broker directly must be checked with the user's Allowed or Authorize. Queries and diagnoses belong in package admin,
// which the command line shares.
//
// Visibility. A page names no resource that the user may not describe, and sets Partial on a list that the user's ACLs
// may have shortened; see visibility.go.
//
// Forms (decision 146). A route of [formRoutes] acts once for each submission; see once.go. Its handler declares what
// the change relies on with [request.shows], and acts only if [request.submitted], and for a preview
// [request.previewed], returns true. A template with its own <form> begins it with "form-state". TestFormsActOnce needs
// a case for each such route.
//
// Changes. A change of ACLs, users, quotas or configs passes [request.approved], which shows the refusals and warnings
// of package changecheck, and asks about its doubts.
//
// Advice (decision 161). A link that carries out advice is rendered by the template "remedies", and is offered only if
// the change can succeed. TestAdviceLeadsToFormsThatWork follows those links.
//
// Read-only mode. Every route that is not GET is refused with --console=read, unless it is marked safe. So is a GET that is marked
// as a form for a change. [request.may] decides whether to offer an action.
//
// Text. Names and records are untrusted. Print them with the template function "text" or "lines", which show control and direction
// characters as escapes. Build links with [link] and read them with [request.name]: "..", "/" and "" are valid group ids.
//
// Content Security Policy. There is no inline script or style, not even a style attribute. Use classes, SVG attributes and
// <progress>. A page's own script or style sheet goes into assets/ and into its Assets.
//
// Failures. A page shows what the responding brokers know, and says what is missing; see outage.go. An unknown
// figure is negative and shown as a dash, never as 0. The layout and the script show each page's age.
//
// Cost. A list looks only at the rows that it shows. Templates and assets are prepared on first use.
package console
