package config

// NotMirrored returns why a mirror does not copy a topic config, or "".
func NotMirrored(name string) string {
	k := TopicKey(name)
	if k == nil {
		return "Millrace does not have it"
	}
	return k.NotMirrored
}
