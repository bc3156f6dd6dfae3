// Package house tests the repository's rules: which package may import which, which names are banned, and which parts
// of our dependencies must not be used. It also checks the links in Markdown files. It contains only tests.
//
// It promises that a change which breaks the structure described in docs/architecture.md fails `make test`. The message
// names the file, the rule and the fix. The package must not know what any other package does.
package house
