package startcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/kafkaimage"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/base/level"
	"millrace/internal/system/oserror"
	"millrace/node/datadir"
)

// kafkaVolumes are the mount points that files for Kafka's images use without setting log.dirs, and the data directory on each.
// The paths are relative to the root directory.
var kafkaVolumes = []struct{ mount, data string }{
	{"var/lib/kafka/data", "var/lib/kafka/data"}, {"var/lib/kafka", "var/lib/kafka/data"},
	{"bitnami/kafka/data", "bitnami/kafka/data"}, {"bitnami/kafka", "bitnami/kafka/data"}, {"bitnami", "bitnami/kafka/data"},
	{"tmp/kraft-combined-logs", "tmp/kraft-combined-logs"}, {"tmp/kafka-logs", "tmp/kafka-logs"},
}

// metaFile is the part of a data directory's identity that the choice of settings depends on.
type metaFile struct {
	Cluster string      `json:"cluster.id"`
	Node    int         `json:"node.id"`
	Level   level.Level `json:"level"`
}

// readMeta returns the zero value for a new directory. The broker reports a file that cannot be read.
func readMeta(dir string) metaFile {
	var meta metaFile
	text, err := os.ReadFile(filepath.Join(dir, "meta"))
	if err != nil || json.Unmarshal(text, &meta) != nil {
		return metaFile{}
	}
	return meta
}

// mountPoints lists the mount points of this process below the root directory.
func (o options) mountPoints() (points []string) {
	text, _ := os.ReadFile(filepath.Join(o.root, "/proc/self/mountinfo")) // without /proc no volume is known
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[4] != "/" {
			points = append(points, filepath.Join(o.root, strings.ReplaceAll(fields[4], `\040`, " ")))
		}
	}
	return points
}

// placeData corrects the configured data directory, o.data, in a container or with KAFKA_ variables. Existing data wins over a
// setting that an earlier release ignored, so that the broker never starts empty beside it.
func (o *options) placeData(set *settings.Set) error {
	if !o.container && !o.kafkaEnv {
		return nil
	}
	if o.container {
		o.defaultData(set)
	}
	_, unknown := kafkaimage.Present(filepath.Join(o.data, "meta"))
	for _, earlier := range o.earlierDirectories() {
		switch {
		case cli.AbsPath(earlier) == cli.AbsPath(o.data), !o.holdsOwnData(earlier):
		case unknown != nil:
			return o.unknownData(o.data, unknown)
		case o.holdsOwnData(o.data):
			set.Notice("%s also holds a broker's data, which is not used: the data directory is %s", earlier, o.data)
		default:
			set.Notice("the data directory stays %s, which holds the broker's data, although %s selects %s: "+
				"to move it, stop the broker and move all its files there", earlier, o.dataSource, o.data)
			o.data, o.dataSource = earlier, "existing data"
		}
	}
	if !o.holdsOwnData(o.data) && cli.Exists(filepath.Join(o.data, "meta.properties")) {
		return fmt.Errorf("%s holds Kafka's data, which Millrace cannot read and has not changed: use a new volume, "+
			"and copy the topics with `millrace mirror` (docs/coming-from-kafka.md)", o.data)
	}
	if err := o.refuseEmptyStart(set); err != nil {
		return err
	}
	mounts := o.mountPoints()
	onVolume := slices.ContainsFunc(mounts, func(point string) bool { return isWithin(cli.AbsPath(o.data), point) })
	if o.container && len(mounts) > 0 && !onVolume {
		set.Notice("the data directory %s is not on a volume, so its records are lost when the container is removed", o.data)
	}
	return nil
}

// defaultData chooses a container's data directory if no setting does: on a volume at one of Kafka's paths, or else /data.
func (o *options) defaultData(set *settings.Set) {
	inRoot := func(path string) string { return filepath.Join(o.root, path) }
	if o.dataGiven || set.Get("log.dirs")+set.Get("log.dir") != "" {
		// A new volume there gets the image's empty directory data, and a data directory must begin empty.
		if filepath.Clean(o.data) == inRoot("/var/lib/kafka") && !o.holdsOwnData(o.data) && cli.Exists(filepath.Join(o.data, "data")) {
			o.data = filepath.Join(o.data, "data")
		}
		return
	}
	o.data, o.dataSource = inRoot(containerData), "--container"
	mounts := o.mountPoints()
	for _, v := range kafkaVolumes {
		if slices.Contains(mounts, inRoot(v.mount)) {
			o.data, o.dataSource = inRoot(v.data), "the volume at /"+v.mount
			return
		}
	}
}

// earlierDirectories returns where the broker may have kept its data before: under version 0.2.0, or with other volumes.
func (o options) earlierDirectories() []string {
	if o.dataGiven && o.env.flagSources["data"] == "" {
		return nil
	}
	if o.container {
		dirs := []string{filepath.Join(o.root, containerData)}
		for _, v := range kafkaVolumes {
			dirs = append(dirs, filepath.Join(o.root, v.data))
		}
		return slices.Compact(dirs)
	}
	if o.dataGiven {
		return nil
	}
	o.env.kafka, o.data = kafkaimage.Environment{}, defaultData
	set, _, err := o.merge()
	if err != nil {
		return nil
	}
	resolved, _ := resolveProviders(set.Values)
	dir, err := o.dataDirectory(resolved.Properties)
	if err != nil {
		return nil
	}
	return []string{dir}
}

// holdsOwnData is cli.HoldsData, except that DIR/1 counts only with --nodes: containers may share a volume, with a numbered
// directory each.
func (o options) holdsOwnData(dir string) bool {
	if o.nodes != 1 {
		return cli.HoldsData(dir)
	}
	return cli.Exists(filepath.Join(dir, "meta"))
}

// containerHint gives the remedy for a failed start in a container's terms, or "".
func (o options) containerHint(err error, firstStart bool) string {
	inData := concernsDirectory(err, o.data)
	kafka := len(o.env.kafka.Configs()) > 0
	switch {
	case o.container && inData && oserror.Is(err, syscall.EROFS):
		return "mount a volume at " + o.data + ", or remove KAFKA_LOG_DIRS and mount one at " + containerData
	case o.container && inData && errors.Is(err, os.ErrPermission):
		return fmt.Sprintf("user %d cannot write %s: mount a volume there that belongs to it (chown -R %[1]d DIRECTORY), "+
			"or run the container as the volume's owner", os.Getuid(), o.data)
	case kafka && firstStart && namesConfig(err, "zookeeper.connect"):
		return "if this is the only broker, remove KAFKA_ZOOKEEPER_CONNECT; otherwise replace it with " +
			"KAFKA_CONTROLLER_QUORUM_VOTERS on all brokers; see docs/deploy/containers.md"
	case kafka && errors.Is(err, datadir.ErrSingleNode):
		return "this broker has run alone: to form a new cluster, remove the volume of " + o.data +
			", which deletes its records. If version 0.2.0 wrote it, MILLRACE_KAFKA_ENV=false starts the broker as before"
	case kafka && firstStart:
		return "a config such as controller.quorum.voters is the variable KAFKA_CONTROLLER_QUORUM_VOTERS, and --join is MILLRACE_JOIN; see docs/deploy/containers.md"
	case kafka && errors.Is(err, datadir.ErrOtherOwner):
		return "version 0.2.0 ignored KAFKA_ variables: if it wrote this directory, MILLRACE_KAFKA_ENV=false starts the broker as before"
	}
	return ""
}

// concernsDirectory reports whether a file operation has failed on a directory, inside it, or on one of its parents.
func concernsDirectory(err error, dir string) bool {
	failure, ok := errors.AsType[*os.PathError](err)
	if !ok {
		return false
	}
	const separator = string(filepath.Separator)
	failed, dir := cli.AbsPath(failure.Path)+separator, cli.AbsPath(dir)+separator
	return strings.HasPrefix(failed, dir) || strings.HasPrefix(dir, failed)
}

// namesConfig reports whether a config is among those that an error lists.
func namesConfig(err error, name string) bool { return strings.Contains(err.Error(), name) }
