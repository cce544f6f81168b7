package osfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// tempDir is t.TempDir without os.RemoveAll, whose system call Wine 8 lacks. The test must empty the directory.
func tempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "osfile-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			t.Errorf("got %v, want an empty directory", err)
		}
	})
	return dir
}

func create(t *testing.T, name string) {
	t.Helper()
	f, err := Open(name, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
}

// holdBriefly opens a file as a virus scanner may, sharing it with no other handle.
func holdBriefly(t *testing.T, name string) {
	t.Helper()
	handle, err := windows.CreateFile(windows.StringToUTF16Ptr(name), windows.GENERIC_READ, 0, nil, windows.OPEN_EXISTING, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(200*time.Millisecond, func() { windows.CloseHandle(handle) })
}

func TestOperationsWaitForAScanner(t *testing.T) {
	dir := tempDir(t)
	a, b := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	create(t, a)
	create(t, b)
	holdBriefly(t, a)
	f, err := Open(a, os.O_RDWR, 0)
	if err != nil {
		t.Fatalf("Open: got %v, want it to wait", err)
	}
	f.Close()
	holdBriefly(t, b)
	if err := Rename(a, b); err != nil {
		t.Fatalf("Rename: got %v, want it to wait", err)
	}
	holdBriefly(t, b)
	if err := Remove(b, dir); err != nil {
		t.Fatalf("Remove: got %v, want it to wait", err)
	}
}

func TestLongPath(t *testing.T) {
	root := tempDir(t)
	dir := filepath.Join(root, strings.Repeat("d", 200))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(dir)
	name := filepath.Join(dir, strings.Repeat("f", 200))
	create(t, name)
	for _, err := range []error{Rename(name, name+"2"), SyncDir(dir), Remove(name+"2", root)} {
		if err != nil {
			t.Errorf("got %v, want paths of %d characters to work", err, len(name))
		}
	}
}

func TestPrivateFileHasItsOwnACL(t *testing.T) {
	name := filepath.Join(tempDir(t), "key")
	create(t, name)
	defer os.Remove(name)
	descriptor, err := windows.GetNamedSecurityInfo(name, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		t.Fatal(err)
	}
	acl, _, err := descriptor.DACL()
	if err != nil || acl == nil {
		t.Fatalf("got ACL %v, %v, want one", acl, err)
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint32(acl.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(acl, i, &entry); err != nil {
			t.Fatal(err)
		}
		sid := (*windows.SID)(unsafe.Pointer(&entry.SidStart))
		privileged := sid.IsWellKnown(windows.WinLocalSystemSid) || sid.IsWellKnown(windows.WinBuiltinAdministratorsSid)
		if !privileged && !sid.Equals(user.User.Sid) {
			t.Errorf("got an entry for %v in %v, want only the user, SYSTEM and the administrators", sid, descriptor)
		}
	}
}

func TestDriveLettersInURLs(t *testing.T) {
	const want = `C:\My Data\bucket`
	for _, text := range []string{"file:///C:/My%20Data/bucket", "file://C:/My Data/bucket", `file://C:\My Data\bucket`, `file:///C:\My Data\bucket`} {
		u, err := ParseURL(text)
		if err != nil {
			t.Errorf("%s: got %v, want %s", text, err, want)
		} else if got := PathOf(u); got != want || u.Host != "" {
			t.Errorf("%s: got host %q and path %s, want no host and %s", text, u.Host, got, want)
		}
	}
}

func TestAbsIgnoresTheCaseOfExistingDirectories(t *testing.T) {
	dir := tempDir(t)
	upper, upperErr := Abs(filepath.Join(strings.ToUpper(dir), "New"))
	lower, lowerErr := Abs(filepath.Join(strings.ToLower(dir), "New"))
	if upper != lower || upperErr != nil || lowerErr != nil || filepath.Base(upper) != "New" {
		t.Errorf("got %s, %v and %s, %v, want one path that ends in New", upper, upperErr, lower, lowerErr)
	}
}
