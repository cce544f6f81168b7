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
	// segmentFiles is what segments and their indexes can use on a small machine. A large one has filesPerCore for each
	// core, but takes at most 1/grownFileShare of the limit, so that the rest still covers defaultConnections.
	segmentFiles   = 4000
	filesPerCore   = 1000
	grownFileShare = 32
	// fetchFiles is the most that running fetches hold for segments that were evicted from the open set. It grows with that set.
	fetchFiles = 4096
)

func (s *Settings) fileShares() fileShares { return shareFiles(s.Config.Files, s.usableCores()) }

// shareFiles divides a limit of descriptors; 0 keeps all defaults. Segments get a quarter and fetches half of the rest, each up
// to its maximum. Connections get the remainder.
func shareFiles(files, cores int) fileShares {
	if files <= 0 {
		return fileShares{}
	}
	grown := min(cores*filesPerCore, files/grownFileShare)
	segments := max(min(segmentFiles, files/4), grown)
	rest := files - segments - fixedFiles
	fetches := min(rest/2, max(fetchFiles, segments))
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
