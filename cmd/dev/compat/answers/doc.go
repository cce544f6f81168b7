// Package answers knows which errors Millrace answers to clients, and makes a broker give them.
//
// Table is the list, by API. Proxy stands before a broker and puts an error into the next answers of one API.
package answers
