package storefile

import "strings"

// cellText returns the text of a cell as people see it. Programs write ="00123" to stop a spreadsheet from changing a
// number, and a leading apostrophe to stop it from evaluating text.
func cellText(s string) string {
	s = strings.Trim(cleanText(s), "\x00")
	if n := len(s); n > 3 && strings.HasPrefix(s, `="`) && s[n-1] == '"' {
		return strings.TrimSpace(strings.ReplaceAll(s[2:n-1], `""`, `"`))
	}
	return unprotect(strings.TrimSpace(s))
}
