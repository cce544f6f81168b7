package core

// fileShares divides the process's file descriptors, so that neither clients nor segments starve the WAL.
type fileShares struct {
	// Connections is for clients, Open for segments that are open for reading, and Writing for those of all writers.
	Connections, Open, Writing int
	// Accepted is for the connections that are not admitted or refused yet, and again for those that a quota delays.
	// Together they take half of the share of fetches.
	Accepted int
}

const (
	// fixedFiles are reserved for the WAL, peer connections, HTTP and the runtime.
	fixedFiles = 160
	// segmentFiles is the most that segments and their indexes can use.
	segmentFiles = 4000
	// fetchFiles is the most that running fetches hold for segments that were evicted from the open set.
	fetchFiles = 4096
)

// shareFiles divides a limit of descriptors; 0 keeps all defaults. Segments get a quarter and fetches half of the rest, each up
// to its maximum. Connections get the remainder.
func shareFiles(files int) fileShares {
	if files <= 0 {
		return fileShares{}
	}
	segments := min(segmentFiles, files/4)
	rest := files - segments - fixedFiles
	fetches := min(rest/2, fetchFiles)
	return fileShares{
		Connections: max(rest-fetches, 8),
		Accepted:    max(fetches/4, 8),
		Open:        max(segments/4, 8),
		Writing:     max(segments/4, 8),
	}
}

// perWriter returns how many segments each of the writers may keep open; 0 keeps the default.
func (s fileShares) perWriter(writers int) int {
	if s.Writing == 0 {
		return 0
	}
	return max(s.Writing/writers, 1)
}
