package openapi

import "maps"

// withQueues adds the routes of queues to the description of records, whose parameters and fields they share.
func withQueues(a api) api {
	const lines = "application/x-ndjson"
	a.operations = append(a.operations, operation{
		pattern: "POST /t/{topic}/receive", id: "receiveJobs",
		summary:    "Lock jobs of a share group, with a long poll. The response is empty if there are none",
		parameters: "queue.group queue.max queue.wait lock accept raw key_format format array",
		response:   content(node{jsonType: list(ref("Job")), lines: ref("Job")}),
		headers: node{
			"Skipped-Records":   responseHeader("How many existing offsets a new queue has started after."),
			"Retention-Warning": responseHeader("Present if retention may delete a job before its chosen lock ends."),
		},
	})
	for _, action := range []struct{ name, parameter, summary string }{
		{"accept", "", "Finish a job"},
		{"release", "delay", "Have a job delivered again"},
		{"reject", "", "Give up a job, with a dead letter if the group has a topic for those"},
		{"renew", "lock", "Begin a job's lock anew"},
	} {
		oneOrAll := node{"oneOf": []node{ref("Settled"), list(ref("Settled"))}}
		results := node{"oneOf": []node{ref("Settled"), ref("Error")}}
		a.operations = append(a.operations, operation{
			pattern: "POST /t/{topic}/" + action.name, id: action.name + "Job",
			summary:    action.summary + "; 409 for a stale receipt, 403 for another user's",
			parameters: "queue.group receipt " + action.parameter, optionalBody: true,
			body: content(node{
				jsonType:     about(list(text()), "Up to 1,000 receipts."),
				"text/plain": about(text(), "Up to 1,000 receipts, one on each line."),
			}),
			response: content(node{jsonType: oneOrAll, lines: results}),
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
	a.parameters["lock"] = query(text(), "The duration of the lock, from 1s to 12h.")
	a.parameters["delay"] = query(text(), "When to deliver the job again, from 0s to 720h, in place of the back-off.")
	a.parameters["accept"] = query(text(), "The receipt of a job to accept first. If that fails, nothing is received.")

	lock := about(integer(), "The duration of the lock, in milliseconds.")
	job := node{"receipt": text(), "lock_ms": lock, "delivery_count": about(integer(), "1 for the first delivery.")}
	maps.Copy(job, a.schemas["Record"].(node)["properties"].(node))
	a.schemas["Job"] = object(job, "partition", "offset", "value", "receipt", "lock_ms", "delivery_count")
	a.schemas["Settled"] = object(node{"partition": integer(), "offset": long(), "lock_ms": lock},
		"partition", "offset")
	a.schemas["Outcome"] = object(node{
		"partition": integer(), "offset": long(), "lock_ms": lock,
		"error_code": about(integer(), "Absent if the receipt has succeeded."),
		"message":    text(), "record": integer(), "finished": boolean(),
	})
	return a
}
