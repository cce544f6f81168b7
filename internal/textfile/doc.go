// Package textfile reads text files as people save them: with a byte-order mark or without, in UTF-8, UTF-16 or UTF-32,
// with either system's line ends. What comes out is UTF-8 without a mark.
//
// Every text file that a command is given goes through here. [ReadFile] reads plans and JSON whole. [Load] is for callers
// whose parser says itself what is wrong with a line. [NewReader] reads input of any size, and leaves its line ends alone.
package textfile
