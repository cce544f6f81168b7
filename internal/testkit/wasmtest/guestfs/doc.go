// Package guestfs is the file system of a guest of `millrace sim test`. It is in memory, so a guest can write nothing
// on the machine, and sees no time, inode number, permission or order of names that differs between machines. One
// directory of the machine is visible, read-only.
package guestfs
