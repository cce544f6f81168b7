package level

import "fmt"

// OldClusterError is the error of an empty broker that would enter a cluster below Oldest.
func OldClusterError(at Level) error {
	return fmt.Errorf("the cluster is at feature level %d, but this release needs at least %d: "+
		"start this broker with the cluster's release, or upgrade the cluster first (see docs/upgrading.md)", at, Oldest)
}
