package apply

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"millrace/internal/base/human"
)

func digest(text string) string { return fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))) }

// streamPath matches the paths that stand for other content in each run.
var streamPath = regexp.MustCompile(`^/(dev/stdin$|dev/fd/|proc/)`)

// locate returns a file's name, which is its path in a Git work tree or else its base name, and a digest of its absolute path.
// A stream has no location.
func locate(path string) (name, location string) {
	absolute, err := filepath.Abs(path)
	if path == "-" || err != nil || streamPath.MatchString(absolute) {
		return stdinName, ""
	}
	for dir := filepath.Dir(absolute); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			return filepath.ToSlash(absolute[len(dir)+1:]), digest(absolute)
		}
	}
	return filepath.Base(path), digest(absolute)
}

// directoriesAbove returns the locations of all directories that contain a path.
func directoriesAbove(path string) (locations []string) {
	path, err := filepath.Abs(path)
	for err == nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		locations = append(locations, digest(path))
	}
	return locations
}

func locationKey(owner, origin string) recordKey {
	return recordKey{recordLocation, owner, ID{Kind: "file", Name: origin}}
}

// identifyFiles gives each file an origin, which tells it from other files with the same owner and name. It is the origin that was
// last applied from the same location, or else, as in a new checkout, the one that the file resembles.
func (p *Plan) identifyFiles() {
	located := map[[2]string]string{}
	for key, r := range p.ledger.records {
		if key.Type == recordLocation {
			at := [2]string{key.Owner, r.Hash}
			located[at] = max(located[at], key.Name)
		}
	}
	p.origins = map[*file]string{}
	for _, f := range p.spec.files {
		origin := located[[2]string{f.owner, f.location}]
		if origin == "" {
			origin = cmp.Or(p.ledger.commonOrigin(f), digest(f.location+f.revision()))
		}
		p.origins[f] = origin
		key := locationKey(f.owner, origin)
		r := p.ledger.records[key]
		known := r != nil && r.Hash == f.location && len(r.Directories) > 0
		if f.location != "" && !known {
			p.entries = append(p.entries, entry{key, &record{Hash: f.location, Directories: directoriesAbove(f.path)}})
		}
	}
}

// overlap compares a file with the recorded resources of an origin.
type overlap struct{ recorded, shared int }

// overlaps returns the overlap with each origin of a file's owner, and the number of the file's resources. It counts either the
// ACLs or everything else.
func (l *ledger) overlaps(f *file, acls bool) (map[string]overlap, int) {
	declared := map[ID]bool{}
	for _, it := range f.items {
		if (it.Kind == kindACL) == acls {
			declared[it.resource()] = true
		}
	}
	type member struct {
		origin   string
		resource ID
	}
	members := map[member]bool{}
	for id, keys := range l.claims {
		claimed := slices.ContainsFunc(keys, func(key recordKey) bool { return key.Owner == f.owner })
		if claimed && (id.Kind == kindACL) == acls {
			members[member{l.claim(f.owner, id).Origin, id.resource()}] = true
		}
	}
	all := map[string]overlap{}
	for m := range members {
		o := all[m.origin]
		o.recorded++
		if declared[m.resource] {
			o.shared++
		}
		all[m.origin] = o
	}
	return all, len(declared)
}

// commonOrigin returns the origin of which a file declares most resources, or some and no others; otherwise "". Files from one
// template share ACLs, so those count only for an origin that has nothing else.
func (l *ledger) commonOrigin(f *file) (common string) {
	compared := map[string]bool{"": true}
	best := 0
	for _, acls := range []bool{false, true} {
		all, declared := l.overlaps(f, acls)
		for _, origin := range slices.Sorted(maps.Keys(all)) {
			o := all[origin]
			resembles := 2*o.shared > o.recorded || o.shared == declared
			if !compared[origin] && resembles && o.shared > best {
				common, best = origin, o.shared
			}
			compared[origin] = true
		}
		if common != "" {
			break
		}
	}
	return common
}

// source says where an item was declared.
type source struct {
	// File is the name that locate returns.
	File   string `json:"file,omitempty"`
	Origin string `json:"origin,omitempty"`
	// Markers counts the end markers above the item.
	Markers int `json:"markers,omitempty"`
}

func (p *Plan) sourceOf(it *item) source {
	markers, _ := slices.BinarySearch(it.file.endMarkers, it.line)
	return source{it.file.name, p.origins[it.file], markers}
}

// foreign reports whether an item was declared by a file that has only the owner in common with the present one. With
// Options.Adopt, a file without items stands for all files of its owner.
func (p *Plan) foreign(f *file, recorded source) bool {
	retires := p.options.Adopt && len(f.items) == 0
	otherName := recorded.File != "" && recorded.File != f.name
	return otherName && recorded.Origin != p.origins[f] && !retires
}

// caution returns a warning to add to advice that would delete what another file may declare, or "".
func (p *Plan) caution(f *file, recorded source) string {
	if recorded.Origin == p.origins[f] && cmp.Or(recorded.File, f.name) == f.name {
		return ""
	}
	return ", but another file with this owner may still declare it; if so, first give each file an owner of its own"
}

// doubt returns why an item may be missing from a file although nobody has removed it, or "".
func (p *Plan) doubt(f *file, recorded source) string {
	const remedy = "add --adopt, and otherwise give each file an owner of its own"
	switch {
	case p.foreign(f, recorded):
		return "it was declared by " + human.OneLine(recorded.File) + ", with the same owner; give each file an owner of its own, " +
			"or, if that file is gone, declare the item here for one run"
	case recorded.File != f.name:
		return "it was declared by " + recorded.File + ", with the same owner; if that file was renamed, " + remedy
	case recorded.Origin != p.origins[f]:
		return "it was declared by another " + recorded.File + " with the same owner; if that is an earlier copy of this file, " + remedy
	case recorded.Markers >= len(f.endMarkers):
		return "the file may be truncated, since it went on after its last `...`; if that part was removed on purpose, add --adopt"
	}
	return ""
}
