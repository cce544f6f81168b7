package catalog

// ApplyTopic is where `millrace apply` records what it owns.
const ApplyTopic = "_millrace_apply"

// IsInternal reports whether a topic holds coordinator state, which only coordinators may write.
func IsInternal(name string) bool {
	switch name {
	case "__consumer_offsets", "__transaction_state", "__share_group_state":
		return true
	}
	return false
}
