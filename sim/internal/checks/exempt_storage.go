package checks

// Exemptions of backups and restores.
var (
	ExemptLossAfterClaim = forgive("loss-after-claim", B9,
		"A cluster that is lost just after `remote claim` is restored only up to its backup, with --accept-loss.",
		limit("restore.md#when-the-bucket-has-two-histories",
			"a topic was tiered before `remote claim`, and not since"))
)
