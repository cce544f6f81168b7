// Package recordcmd implements `millrace produce` and `millrace consume`, which share their record formats.
//
// Records with a schema id are decoded only where no script reads their bytes, unless the user asks for it.
package recordcmd
