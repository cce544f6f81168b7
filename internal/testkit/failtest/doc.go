// Package failtest tests code that must fail its test, such as millracetest.Chaos with a planted bug.
package failtest
