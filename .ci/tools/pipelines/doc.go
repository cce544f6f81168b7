// Package pipelines tests millracetest.Chaos with a sarama and a kafka-go program. Each copies orders to invoices at
// least once, or has the bug of a commit before processing.
//
//	cd .ci/tools && millrace sim test ./pipelines --seeds 1-200
//	MILLRACE_SEED=1 go test -C .ci/tools ./pipelines -parallel 4
package pipelines
