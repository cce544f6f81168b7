package openapi

import "maps"

// withQueues adds the routes of queues to the description of records, whose parameters and fields they share.
func withQueues(a api) api {
	const lines = "application/x-ndjson"
	a.operations = append(a.operations, operation{
		pattern: "POST /t/{topic}/receive", id: "receiveJobs",
		summary:    "Lock jobs of a share group, with a long poll. The response is empty if there are none",
		parameters: "queue.group queue.max queue.wait raw key_format format",
		response:   content(node{lines: ref("Job")}),
	})
	for _, action := range []struct{ name, summary string }{
		{"accept", "Finish a job"},
		{"release", "Have a job delivered again"},
		{"reject", "Give up a job, with a dead letter if the group has a topic for those"},
		{"renew", "Begin a job's lock anew"},
	} {
		results := node{"oneOf": []node{ref("Settled"), ref("Error")}}
		a.operations = append(a.operations, operation{
			pattern: "POST /t/{topic}/" + action.name, id: action.name + "Job",
			summary:    action.summary + "; 409 for a stale receipt, 403 for another user's",
			parameters: "queue.group receipt", optionalBody: true,
			body:     content(node{"text/plain": about(text(), "Up to 1,000 receipts, one on each line.")}),
			response: content(node{jsonType: ref("Settled"), lines: results}),
		})
	}
	for name, p := range map[string]node{
		"group": query(text(), "The share group."),
		"max":   query(integer(), "The most jobs, up to 1,000; 1 by default."),
		"wait":  query(text(), "How long to wait for a job, up to 5m; 20s by default."),
	} {
		p["name"], p["required"] = name, name == "group"
		a.parameters["queue."+name] = p
	}
	a.parameters["receipt"] = query(text(), "The job's receipt. Required unless the body has receipts.")

	lock := about(integer(), "The duration of the lock, in milliseconds.")
	job := node{"receipt": text(), "lock_ms": lock, "delivery_count": about(integer(), "1 for the first delivery.")}
	maps.Copy(job, a.schemas["Record"].(node)["properties"].(node))
	a.schemas["Job"] = object(job, "partition", "offset", "value", "receipt", "lock_ms", "delivery_count")
	a.schemas["Settled"] = object(node{"partition": integer(), "offset": long(), "lock_ms": lock},
		"partition", "offset")
	return a
}
