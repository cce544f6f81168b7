package osfile

import (
	"slices"
	"strings"
)

// removedPrefix begins the name of a file that [Remove] has renamed.
const removedPrefix = ".removed-"

// IsRemoved reports whether a base name is that of a file which [Remove] has begun to remove.
func IsRemoved(base string) bool { return strings.HasPrefix(base, removedPrefix) }

// IsFileManagerData reports whether a base name is one of those under which Finder and Explorer keep their settings in any
// directory that a user looks at, or macOS keeps extended attributes in archives and on foreign file systems.
func IsFileManagerData(base string) bool {
	return base == ".DS_Store" || base == "Thumbs.db" || base == "desktop.ini" || strings.HasPrefix(base, "._")
}

// escapeBase is added to a character that Windows forbids. The result is in Unicode's private use area, where WSL and
// Cygwin put those characters too.
const escapeBase = 0xF000

// deviceNames are reserved in any case, and with any extension.
var deviceNames = []string{"CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"}

func isDeviceName(stem string) bool {
	stem = strings.ToUpper(strings.TrimRight(stem, " "))
	if slices.Contains(deviceNames, stem) {
		return true
	}
	if !strings.HasPrefix(stem, "COM") && !strings.HasPrefix(stem, "LPT") {
		return false
	}
	number := []rune(stem[len("COM"):])
	return len(number) == 1 && strings.ContainsRune("0123456789¹²³", number[0])
}

// EscapeName returns a slash-separated name whose elements are all valid file names on Windows. Valid ones do not change.
func EscapeName(name string) string {
	elements := strings.Split(name, "/")
	for i, element := range elements {
		if element != "" && element != "." && element != ".." {
			elements[i] = escapeElement(element)
		}
	}
	return strings.Join(elements, "/")
}

func escapeElement(element string) string {
	stem, _, _ := strings.Cut(element, ".")
	device := isDeviceName(stem)
	var b strings.Builder
	for i, r := range element {
		forbidden := r < ' ' || strings.ContainsRune(`<>:"\|?*`, r)
		dropped := i == len(element)-1 && (r == '.' || r == ' ')
		if forbidden || dropped || (device && i == 0) {
			r += escapeBase
		}
		b.WriteRune(r)
	}
	return b.String()
}

// UnescapeName is the inverse of EscapeName.
func UnescapeName(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= escapeBase && r < escapeBase+0x80 {
			return r - escapeBase
		}
		return r
	}, name)
}
