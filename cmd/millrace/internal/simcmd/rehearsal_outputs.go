package simcmd

import (
	"fmt"
	"os"
)

// checkOutputs verifies before a run that its files can be written, and that none would overwrite the plan or the
// other. It creates missing files, and truncates none.
func checkOutputs(planPath, html, log string) error {
	plan, err := os.Stat(planPath)
	if err != nil {
		return err
	}
	taken := map[string]os.FileInfo{"--plan": plan}
	for _, output := range []struct{ flag, path string }{{"--html", html}, {"--log", log}} {
		if output.path == "" {
			continue
		}
		info, err := statWritable(output.path)
		if err != nil {
			return err
		}
		for flag, other := range taken {
			if os.SameFile(info, other) {
				return fmt.Errorf("%s and %s name the same file %q", flag, output.flag, output.path)
			}
		}
		taken[output.flag] = info
	}
	return nil
}

func statWritable(path string) (os.FileInfo, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}
