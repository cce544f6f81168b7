package console

// namespaces visits two teams, of which one has used up its budget.
func (u tour) namespaces() {
	u.createTopic(u.t, "ads.impressions", 1, 3)
	u.createTopic(u.t, "search.queries", 6, 3)
	u.createTopic(u.t, "search.index-updates", 2, 2)
	u.fillTopic("ads.impressions")
	u.millrace(u.t, "namespace set ads. --owner ads@example.com --max-bytes 20MB")
	defer u.millrace(u.t, "namespace delete ads. --yes")
	u.millrace(u.t, "namespace set search. --owner search@example.com --max-bytes 500GB --max-partitions 100 "+
		"--min-replicas 3 --max-retention 30d")
	defer u.millrace(u.t, "namespace delete search. --yes")
	u.millrace(u.t, "produce search.queries shoes")

	u.follow("Namespaces")
	u.reloadUntil("ads. Full", "Its producers are refused", "120%", "8 of 100", "search.index-updates Breaks a limit")
	u.audit("namespaces")
	u.emulate(u.scheme, narrow)
	u.until("Array.from(document.querySelectorAll('.table')).every((e) => e.scrollWidth <= e.clientWidth)")
	u.see("requires at least 3 replicas")
	u.emulate(u.scheme, wide)
	u.follow("search.")
	u.see("search.queries", "!ads.impressions")
	u.audit("namespace")
	u.follow("Unused for 30d")
	u.see("No unused topics")
	u.audit("namespace-unused")
	u.follow("Overview")
	u.reloadUntil("millrace namespace usage ads.", "See Namespaces")
	u.audit("overview-namespace-full")
}

// fullNamespace lets a team end its own outage.
func (u tour) fullNamespace() {
	u.addUser(u.t, "media")
	u.millrace(u.t, "acl allow media all media.*")
	for _, topic := range []string{"media.uploads", "media.thumbnails-of-last-year"} {
		u.createTopic(u.t, topic, 1, 3)
		u.fillTopic(topic)
	}
	u.millrace(u.t, "config alter topic media.thumbnails-of-last-year --set millrace.undelete.window.ms=1d")
	u.millrace(u.t, "topic delete media.thumbnails-of-last-year --yes")
	u.millrace(u.t, "namespace set media. --owner media@example.com --max-bytes 40MB")
	defer u.millrace(u.t, "namespace delete media. --yes")
	defer u.switchUser("media")()
	for name, path := range map[string]string{
		"overview": "", "topics": "topics", "topic": "topics/media.uploads", "produce": "topics/media.uploads/produce",
	} {
		u.open(path)
		u.reloadUntil("Namespace media. is full", "Topic media.uploads 24", "Deleted topic media.thumbnails")
		u.auditBoth("team-" + name)
	}
	u.open("deleted-topics")
	u.auditBoth("team-deleted")
	u.follow("Purge")
	u.auditBoth("topic-purge")
	u.fill("Type media.thumbnails-of-last-year to confirm", "media.thumbnails-of-last-year")
	u.follow("Purge topic", "Overview")
	u.reloadUntil("!is full")
}
