// Package profilecmd implements `millrace profile`: named connection settings.
package profilecmd
