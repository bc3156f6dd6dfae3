package edge

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/shortline/shortline/replication"
)

// parseCondition reads If-Match and If-None-Match of a write. It returns nil if there is neither.
func parseCondition(h http.Header) (*replication.Condition, error) {
	match, badMatch := parseRevs(h, "If-Match")
	noneMatch, badNoneMatch := parseRevs(h, "If-None-Match")
	if err := joinFaults(badMatch, badNoneMatch); err != nil || match == nil && noneMatch == nil {
		return nil, err
	}
	return &replication.Condition{Match: match, NoneMatch: noneMatch}, nil
}

var entityTag = regexp.MustCompile(`(?:W/)?"([^"]*)"`)

// parseRevs reads a list of entity tags. Only the rev at the start of a tag counts: the rest changes with the clock,
// and proxies that compress add a suffix or W/. A tag that is not ours matches no store.
func parseRevs(h http.Header, name string) (*replication.Revs, error) {
	if len(h[name]) == 0 {
		return nil, nil
	}
	list := strings.Join(h[name], ",")
	if list == "*" {
		return &replication.Revs{Any: true}, nil
	}
	tags := entityTag.FindAllStringSubmatch(list, -1)
	if len(tags) == 0 || strings.Trim(entityTag.ReplaceAllString(list, ""), ", \t") != "" {
		return nil, malformed(name, "must be * or an ETag as it was received, with its quotes")
	}
	revs := new(replication.Revs)
	for _, tag := range tags {
		number, _, ours := strings.Cut(tag[1], "-")
		if rev, err := strconv.ParseUint(number, 10, 64); ours && err == nil && rev > 0 {
			revs.List = append(revs.List, rev)
		}
	}
	return revs, nil
}

// unmet is the refusal of a write whose condition does not hold.
func unmet(c *replication.Condition) error {
	why := "If-Match or If-None-Match does not hold for the store"
	switch {
	case c.NoneMatch == nil:
		why = "the store does not exist, or has changed since the ETag in If-Match"
	case c.Match == nil:
		why = "the store exists, and If-None-Match rules it out"
	}
	return &apiError{kind: kindPrecondition, detail: why + "; nothing was written"}
}

// checkUntagged checks the condition of a write to something that exists and has no ETag.
func checkUntagged(h http.Header) error {
	c, err := parseCondition(h)
	if err == nil && !c.Holds(true, 0) {
		return &apiError{kind: kindPrecondition, detail: "this exists and has no ETag; nothing was written"}
	}
	return err
}

// conditionParams have no examples: tools send all examples at once, and these two would refuse every write.
func conditionParams() []*huma.Param {
	return []*huma.Param{
		{Name: "If-Match", In: "header", Schema: &huma.Schema{Type: huma.TypeString},
			Description: "Write only if the store has not changed since this ETag. " +
				"`*`: write only if the store exists. Reports, opening and closing do not count as changes"},
		{Name: "If-None-Match", In: "header", Schema: &huma.Schema{Type: huma.TypeString},
			Description: "`*`: write only if the store does not exist. With an ETag: only if it has changed since"},
	}
}
