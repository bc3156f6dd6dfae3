package postgres

import _ "embed"

//go:embed grants.sql
var grantsText string

// Grants returns the SQL that creates the three roles, with minimal rights and no passwords yet. grants.sql says how to
// run it.
func Grants() string { return grantsText }
