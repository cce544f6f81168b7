// Package cluster tests millracetest.Cluster with sarama, and measures it beside franz-go's kfake. Millrace's own module depends on
// neither. docs/testing/go.md has the figures.
//
//	go test -C .ci/tools ./cluster
//	go test -C .ci/tools ./cluster -run '^$' -bench . -benchtime 10x
package cluster
