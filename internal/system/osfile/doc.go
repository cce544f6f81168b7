// Package osfile gives files the same behavior on Linux, macOS and Windows (decision 50). On the first two it is
// little more than package os. On Windows it differs from package os in these ways:
//
//   - A file that [Open] has opened can be renamed, linked and removed meanwhile (FILE_SHARE_DELETE).
//   - A mode without group and other permissions gives a new file an ACL for its creator, SYSTEM and the administrators.
//   - A virus scanner or an indexer may hold a file that was just written. Operations wait up to five seconds for that.
//   - [Remove] frees the name at once, also on file systems that keep it until the last handle is closed.
//   - [SyncDir] flushes a directory, where the file system can.
//
// [ParseURL], [PathOf] and [URL] convert between paths and file URLs, with drive letters. [EscapeName] makes a name valid on Windows.
package osfile
