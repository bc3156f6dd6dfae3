package agent

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/shortline/shortline/regions"
)

// history lists the timelines before a server's own, oldest first. Each has the position where the next one left it.
type history []ended

type ended struct {
	timeline uint32
	end      regions.LSN
}

// parseHistory reads a timeline history file.
func parseHistory(text string) (h history, err error) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 2 {
			return nil, fmt.Errorf("the timeline history has the line %q", strings.TrimSpace(line))
		}
		n, err := strconv.ParseUint(fields[0], 10, 32)
		if err != nil {
			return nil, fmt.Errorf("the timeline history has the line %q", strings.TrimSpace(line))
		}
		end, err := regions.ParseLSN(fields[1])
		if err != nil {
			return nil, fmt.Errorf("the timeline history: %w", err)
		}
		h = append(h, ended{uint32(n), end})
	}
	return h, nil
}

// self holds the facts about this server that decide how it can follow another.
type self struct {
	primary  bool // its WAL may end in records of its own, and it must restart as a standby
	timeline uint32
	position regions.LSN
	lineage  lineage
	epoch    uint64
	promoted *regions.Promotion // the last promotion that was begun here
}

// way is how a server becomes a standby of another.
type way uint8

const (
	wayAttach way = iota // all it has is part of the other's history
	wayRewind            // it has more
	wayCopy              // only a base backup will do
)

func (w way) String() string { return [...]string{"attach", "rewind", "base backup"}[w] }

// chooseWay decides how a server becomes a standby, and says why. fork is where its history left the upstream's, or 0
// if that is unknown.
//
// Two servers that were promoted separately can give the same timeline number to different histories. So timelines
// count only if the epochs show no difference. An epoch was abandoned if it began here, but began differently or never
// at the upstream. A promotion was abandoned if its epoch never began.
func chooseWay(s self, u upstream) (w way, fork regions.LSN, why string) {
	for _, e := range epochsOf(s.lineage) {
		if b, there := u.lineage[e]; s.lineage[e] != b && u.lineage != nil {
			if !there {
				return wayCopy, 0, fmt.Sprintf("epoch %d began here and was abandoned", e)
			}
			return wayCopy, 0, fmt.Sprintf("epoch %d began here and there in different histories", e)
		}
	}
	if p := s.promoted; p != nil {
		if _, began := s.lineage[p.Epoch]; !began && s.lineage != nil {
			return wayCopy, 0, fmt.Sprintf("a promotion here for epoch %d was abandoned", p.Epoch)
		}
	}
	limit, on := u.history.endOf(s.timeline)
	switch {
	case s.timeline == u.timeline && s.primary:
		return wayCopy, 0, fmt.Sprintf("both servers were primaries on timeline %d", s.timeline)
	case s.timeline == u.timeline:
		return wayAttach, 0, fmt.Sprintf("both are on timeline %d", s.timeline)
	case !on:
		return wayRewind, 0, fmt.Sprintf("timeline %d is not part of the history of timeline %d",
			s.timeline, u.timeline)
	case s.primary && s.position < limit:
		return wayCopy, limit, fmt.Sprintf("it was a primary that gave out the log up to %s, and has it up to %s: "+
			"it was put back to an older copy, and what it wrote since is no part of the history", limit, s.position)
	case s.position > limit && s.partly(u, limit):
		return wayAttach, limit,
			fmt.Sprintf("it has the log up to %s, and past %s, where the history there left timeline %d, "+
				"not one whole record", s.position, limit, s.timeline)
	case s.position > limit:
		return wayRewind, limit, fmt.Sprintf("it has the log up to %s, and the history there left timeline %d at %s",
			s.position, s.timeline, limit)
	}
	return wayAttach, limit, fmt.Sprintf("it has the log up to %s, before the history there left timeline %d at %s",
		s.position, s.timeline, limit)
}

// partly tells whether a standby has only the beginning of a record past the fork. That happens because WAL is sent
// without regard to record boundaries.
//
// A promotion forks at the end of the last whole record that the server had received. So a standby that received no
// more of the same timeline has no whole record past the fork either. It discards the rest once it follows. PostgreSQL
// does that only if the record began in the segment that it will request. A segment has at least 1 MiB.
func (s self) partly(u upstream, limit regions.LSN) bool {
	last := len(u.history) - 1
	return !s.primary && last >= 0 && u.history[last].timeline == s.timeline && s.position <= u.received &&
		s.position>>20 == limit>>20
}

// endOf is where a history left a timeline.
func (h history) endOf(timeline uint32) (regions.LSN, bool) {
	i := slices.IndexFunc(h, func(e ended) bool { return e.timeline == timeline })
	if i < 0 {
		return 0, false
	}
	return h[i].end, true
}

func epochsOf(l lineage) (all []uint64) {
	for e := range l {
		all = append(all, e)
	}
	slices.Sort(all)
	return all
}
