// Package filter compiles and evaluates the CEL expressions that select records (decision 122).
//
// cel-go parses an expression, and supplies the standard functions. Its type checker and interpreter are not used: the
// checker's time and memory can double with each macro, and the interpreter charges an operation only after it has run,
// and a comparison only by its outer list. [Compile] instead checks the outermost types in one pass, and turns each
// node into a function.
//
// # Limits
//
// Each operation is charged before it runs: in steps for time, and in bytes for what it builds. Both limits are for one
// record, and grow with its size. The request's context is checked every few thousand steps, also inside a regular
// expression. Memory beyond a small amount is leased from the budget that the process has for decoded records.
//
// # Values
//
// Arrays and objects stay in their [document.Document]. Of several members with one name, the last counts. Integers,
// doubles and decimals mix in comparisons and arithmetic. A field that JSON shows in quotes, such as a Protobuf int64
// or a timestamp, has its schema's type, and is still its text to the functions for strings. The value of an Avro union
// is also its own member with the name of its branch. Unlike in CEL, == and in fail for types that are never equal.
package filter
