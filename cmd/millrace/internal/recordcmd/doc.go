// Package recordcmd implements `millrace produce` and `millrace consume`, which share their record formats.
package recordcmd
