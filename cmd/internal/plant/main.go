package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: plant DIRECTORY")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "plant:", err)
		os.Exit(1)
	}
}

// write plants the bugs of the tree at the working directory into copies below dir.
func write(dir string) error {
	files, err := plantAll(".")
	if err != nil {
		return err
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	replace := map[string]string{}
	for name, text := range files {
		original, err := filepath.Abs(name)
		if err != nil {
			return err
		}
		planted := filepath.Join(dir, "_source", name) // the go command looks for no packages below an underscore
		if err := os.MkdirAll(filepath.Dir(planted), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(planted, []byte(text), 0o644); err != nil {
			return err
		}
		replace[original] = planted
	}
	overlay, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o644)
}
