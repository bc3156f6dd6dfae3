package failover

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
)

// TestMutantsOfSource breaks the source code. TestMutants has the mutants that a test double can simulate.
func TestMutantsOfSource(t *testing.T) {
	edit := func(file, text, broken string) []mutants.Edit {
		return []mutants.Edit{{File: file, Text: text, Broken: broken}}
	}
	mutants.Check(t, []mutants.Mutant{
		{
			Name:  "a failover waits for the next probe",
			Edits: edit("regions/failover/failover.go", `Renewed(""); rest > 0`, `Renewed(""); rest > 0 && !mutated`),
			Tests: map[string]string{"TestFailoverDoesNotWaitForAProbe": "the failover began"},
		},
		{
			Name:  "one region holds up the others",
			Edits: edit("regions/decide.go", "first.Else = moves[1:]", "if !mutated { first.Else = moves[1:] }"),
			Tests: map[string]string{"TestASickStandbyHoldsUpNobody": "there is no primary in the end"},
		},
		{
			Name:  "nobody takes the place of the last one that confirms",
			Edits: edit("regions/decide.go", `held != "" {`, `held != "" && !mutated {`),
			Tests: map[string]string{"TestASickStandbyHoldsUpNobody": "there is no primary in the end"},
		},
		{
			Name: "a primary that has forgotten something goes on",
			Edits: edit("regions/situation.go", "if s.Sights[id].Ahead > 0 &&",
				"if !mutated && s.Sights[id].Ahead > 0 &&"),
			Tests: map[string]string{"TestAPrimaryThatForgotIsReplaced": "alone: "},
		},
		{
			Name: "a failover from a primary that has forgotten something is called off",
			Edits: edit("regions/decide.go", `from.Status.Role == RolePrimary && s.remembers() == ""`,
				`from.Status.Role == RolePrimary && (mutated || s.remembers() == "")`),
			Tests: map[string]string{"TestAPrimaryThatForgotIsReplaced": "acknowledged writes are lost"},
		},
		{
			Name:  "a standby of a lost history is left alone while it streams",
			Edits: edit("regions/decide.go", "case r.Rebuild && attached:", "case r.Rebuild && attached && !mutated:"),
			Tests: map[string]string{"TestStandbysOfALostHistoryAreCopied": "the standbys never come back"},
		},
		{
			Name:  "the primary moves to a region without a node",
			Edits: edit("regions/situation.go", `Unready; why != "" {`, `Unready; why != "" && !mutated {`),
			Tests: map[string]string{"TestSwitchoverNeedsANode": "a region without a node may become primary"},
		},
		{
			Name:  "a primary allows more than its standbys",
			Edits: edit("regions/settings.go", "!(s.Primary && early(", "!(s.Primary && !mutated && early("),
			Tests: map[string]string{
				"TestSettingsOfEveryRegion": "the primary would allow 300 connections after a crash, and",
			},
		},
		{
			Name:  "standbys are restarted side by side",
			Edits: edit("regions/settings.go", "&& !other.Works {", "&& !other.Works && !mutated {"),
			Tests: map[string]string{"TestSettingsOfEveryRegion": "no write was confirmed for"},
		},
		{
			Name:  "who lines up behind another is not chosen, though people named it",
			Edits: edit("regions/failover/steps.go", `named := op.To != ""`, `named := !mutated && op.To != ""`),
			Tests: map[string]string{"TestFailoverToWhoHasLess": "b is primary, not c"},
		},
		{
			Name: "who was named does not get what others have",
			Edits: edit("regions/failover/steps.go", `if err != nil || most == "" {`,
				`if err != nil || most == "" || mutated {`),
			Tests: map[string]string{"TestFailoverToWhoHasLess": "b is primary, not c"},
		},
		{
			Name:  "a standby is copied anew while it may be the only one that has a write",
			Edits: edit("regions/failover/rebuild.go", `if !slices.Contains(`, `if mutated || !slices.Contains(`),
			Tests: map[string]string{"TestRebuild": "there is no primary in the end"},
		},
		{
			Name: "a standby is copied anew that has become primary meanwhile",
			Edits: append(edit("regions/failover/rebuild.go", `if s.Epoch != epoch {`,
				`if !mutated && s.Epoch != epoch {`),
				edit("regions/failover/rebuild.go", `case o.Epoch != s.Epoch:`,
					`case !mutated && o.Epoch != s.Epoch:`)...),
			Tests: map[string]string{"TestRebuild": "there is no primary in the end"},
		},
	})
}
