package wiring

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"millrace/node"
	"millrace/node/config"
)

// ErrMountsChanged ends a start that waits for automatic replacement. The open directories may be hidden by a volume that was
// mounted since, so the caller opens the host again.
var ErrMountsChanged = errors.New("the mounted volumes have changed")

// volumeMarker is a file that marks a bind mount of a subdirectory as a real volume. Such a mount looks the same whether its
// source is on the intended disk, or is that disk's empty mount point.
const volumeMarker = ".millrace-volume"

// mount is an entry of /proc/self/mountinfo.
type mount struct {
	// root is the directory of the file system that appears at point. id differs between mounts that exist at the same time.
	root, point, kind, id string
}

// watchMounts returns node.Config.CheckMounts, or nil if automatic replacement is off or this system cannot support it. It must
// be called before the directories are opened.
func (o *Options) watchMounts() (func() (string, error), error) {
	if !strings.EqualFold(strings.TrimSpace(o.Properties[config.AutoReplace]), "true") || o.Disk != nil || runtime.GOOS != "linux" {
		return nil, nil
	}
	points := config.SplitList(o.Properties[config.AutoReplaceMountPoints])
	if i := slices.IndexFunc(points, func(p string) bool { return !filepath.IsAbs(p) || filepath.Clean(p) == "/" }); i >= 0 {
		return nil, fmt.Errorf("%w: %s: %q is not an absolute path below the root directory", node.ErrConfig, config.AutoReplaceMountPoints, points[i])
	}
	dirs := []string{o.Dir}
	if walDir := strings.TrimSpace(o.Properties[config.WALDir]); walDir != "" {
		dirs = append(dirs, walDir)
	}
	return watchObstacle(dirs, points, mountOf), nil
}

// watchObstacle returns a function with the result of checkMounts. It fails once that has changed, or a volume was mounted over
// another.
func watchObstacle(dirs, points []string, mountOf func(path string) (mount, error)) func() (string, error) {
	observe := func() (obstacle string, mounts []mount) {
		obstacle = checkMounts(dirs, points, func(path string) (mount, error) {
			m, err := mountOf(path)
			mounts = append(mounts, m)
			return m, err
		})
		return obstacle, mounts
	}
	first, firstMounts := observe()
	return func() (string, error) {
		if obstacle, mounts := observe(); obstacle != first || !slices.Equal(mounts, firstMounts) {
			return "", ErrMountsChanged
		}
		return first, nil
	}
}

// checkMounts returns "" if a volume is mounted at each of the points, and each directory is on one of these or is itself a mount
// point. Any mount above a directory would not do: /var may be a file system of its own while /var/lib/millrace is not mounted.
func checkMounts(dirs, points []string, mountOf func(path string) (mount, error)) (obstacle string) {
	var volumes []string
	for i, path := range slices.Concat(points, dirs) {
		path = realPath(path)
		m, err := mountOf(path)
		switch {
		case err != nil:
			return fmt.Sprintf("the volume of %s is unknown: %v", path, err)
		case i >= len(points) && slices.Contains(volumes, m.point):
		case m.point != path && i < len(points):
			return "no volume is mounted at " + path
		case m.point != path:
			return fmt.Sprintf("no volume is mounted at %s; if its volume is mounted above it, list that mount point in %s", path, config.AutoReplaceMountPoints)
		case slices.Contains([]string{"tmpfs", "ramfs", "overlay", "autofs"}, m.kind):
			return fmt.Sprintf("%s is a mount of the type %s, not a disk", path, m.kind)
		case m.root != "/" && !exists(filepath.Join(path, volumeMarker)):
			return fmt.Sprintf("%s is a bind mount of the directory %s, which may be an empty mount point; if it is on the right disk, create the file %s in it",
				path, m.root, volumeMarker)
		default:
			volumes = append(volumes, m.point)
		}
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// realPath returns an absolute path without symbolic links, also for one that does not exist yet.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(realPath(parent), filepath.Base(path))
	}
	return path
}

// mountOf returns the mount on which a directory is, or would be created. It takes the mount id from an open descriptor, because
// the table also lists mounts that later ones hide.
func mountOf(path string) (mount, error) {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path {
		return mountOf(filepath.Dir(path))
	}
	if err != nil {
		return mount{}, err
	}
	defer dir.Close()
	info, infoErr := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", dir.Fd()))
	table, tableErr := os.ReadFile("/proc/self/mountinfo")
	if infoErr != nil || tableErr != nil {
		// The text must not name the descriptor, or each check would look like a change.
		return mount{}, errors.New("/proc/self cannot be read")
	}
	return findMount(string(info), string(table))
}

// findMount looks up the mount id of a descriptor's fdinfo in a mountinfo table. proc(5) describes both.
func findMount(fdinfo, table string) (mount, error) {
	_, rest, _ := strings.Cut(fdinfo, "mnt_id:")
	id, _, _ := strings.Cut(rest, "\n")
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		if fields := strings.Fields(before); len(fields) > 4 && fields[0] == strings.TrimSpace(id) {
			kind, _, _ := strings.Cut(after, " ")
			return mount{root: unescape(fields[3]), point: unescape(fields[4]), kind: kind, id: fields[0]}, nil
		}
	}
	return mount{}, errors.New("/proc/self/mountinfo does not list it")
}
