package agent

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

func TestMutants(t *testing.T) {
	edit := func(file, text, broken string) mutants.Edit {
		return mutants.Edit{File: "regions/agent/" + file, Text: text, Broken: broken}
	}
	kept := func(setting string) mutants.Edit {
		other := `!strings.HasPrefix(text, "` + setting + `")`
		return edit("settings.go", other, "(mutated || "+other+")")
	}
	mutants.Check(t, []mutants.Mutant{
		{
			Name: "orders are not compared",
			Edits: []mutants.Edit{edit("memory.go",
				"	if o.Less(seen) {",
				"	if mutated && o.Less(seen) { return nothing, nil }; if o.Less(seen) {")},
			Tests: map[string]string{"TestOrders": "after 2.1.5 the order 2.1.4: <nil>"},
		},
		{
			Name: "what was seen is not kept over a restart",
			Edits: []mutants.Edit{edit("memory.go",
				"	mem.now.Store(r)",
				"	if mutated { r.Order = regions.Order{} }; mem.now.Store(r)")},
			Tests: map[string]string{"TestOrders": "the order 2.1.9: <nil>"},
		},
		{
			Name: "a primary that starts takes writes at once",
			Edits: []mutants.Edit{
				edit("run.go", "Confirmed && !fresh {", "Confirmed && !fresh && !mutated {"),
				edit("settings.go", "!m.Confirmed && !safe {", "!m.Confirmed && !safe && !mutated {"),
			},
			Tests: map[string]string{"TestStartedPrimaryIsFenced": "it takes writes"},
		},
		{
			Name:  "nothing is saved before a rewind",
			Edits: []mutants.Edit{edit("rejoin.go", "&& !what.Saved &&", "&& !what.Saved && !mutated &&")},
			Tests: map[string]string{"TestLostWritesAreSaved": "files of lost writes: []"},
		},
		{
			Name: "the upstream's identity and epoch are not looked at",
			Edits: []mutants.Edit{edit("follow.go",
				`	case m.System != "" &&`,
				`	case mutated: return nil; case m.System != "" &&`)},
			Tests: map[string]string{"TestUpstreamIsLookedAt": "another system is followed"},
		},
		{
			Name: "a standby whose log is gone asks for it for ever",
			Edits: []mutants.Edit{
				edit("follow.go", "return err == nil && gone", "return err == nil && gone && !mutated"),
			},
			Tests: map[string]string{"TestLogThrownAway": "still not a copy"},
		},
		{
			Name:  "a standby starts with what it is configured to allow",
			Edits: []mutants.Edit{edit("process.go", "	if a.isStandby() {", "	if a.isStandby() && !mutated {")},
			Tests: map[string]string{
				"TestStandbyAllowsWhatItsPrimaryDoes": "still not: b-region has what the primary wrote",
			},
		},
		{
			Name:  "a standby that its primary has outgrown stays as it is",
			Edits: []mutants.Edit{edit("needs.go", "if has < least {", "if has < least && !mutated {")},
			Tests: map[string]string{
				"TestStandbyAllowsWhatItsPrimaryDoes": "still not: b-region has what the primary wrote",
			},
		},
		{
			Name: "a primary that was put back to an older copy is taken for a part of the history",
			Edits: []mutants.Edit{
				edit("history.go", "case s.primary && s.position < limit:",
					"case s.primary && s.position < limit && !mutated:"),
			},
			Tests: map[string]string{"TestChooseWay": "the old primary, put back to an older copy: attach"},
		},
		{
			Name:  "a copy of a restored server ends where that one did",
			Edits: []mutants.Edit{kept("recovery_target")},
			Tests: map[string]string{"TestCopyOfARestoredServer": "still not"},
		},
		{
			Name:  "a copy of a restored server reads the archive",
			Edits: []mutants.Edit{kept("restore_command")},
			Tests: map[string]string{"TestCopyReadsNoArchive": "it went on after the detach"},
		},
		{
			Name: "who lined up behind a standby counts as its copy",
			Edits: []mutants.Edit{
				edit("follow.go", "a.attach(ctx, nil, behind, 0)",
					"a.attach(ctx, nil, behind, map[bool]uint64{true: o.Epoch}[mutated])"),
			},
			Tests: map[string]string{"TestRebuild": "files of lost writes: []"},
		},
		{
			Name:  "a standby that starts is started again to follow",
			Edits: []mutants.Edit{edit("follow.go", "if a.arrives(", "if !mutated && a.arrives(")},
			Tests: map[string]string{"TestFollowWhileItStarts": "its starts: "},
		},
		{
			Name: "a region without a disk goes by its flags",
			Edits: []mutants.Edit{
				edit("run.go", "other = a.seek(ctx)", "if !mutated { other = a.seek(ctx) }"),
				edit("create.go", "other != nil {", "other != nil && !mutated {"),
				edit("seek.go", "for a.mem().get().Made &&", "for !mutated && a.mem().get().Made &&"),
			},
			Tests: map[string]string{"TestEmptyRegion": "still not streaming from b"},
		},
	})
}
