package postgres

import (
	"testing"

	"github.com/shortline/shortline/internal/mutants"
	"github.com/shortline/shortline/replication/storetest"
)

func TestMutants(t *testing.T) {
	all := append(storetest.Mutants(), mutantsOfReads...)
	mutants.Check(t, append(all, mutantsOfCommits...), lend(sharedServer(t)))
}

func edit(file, text, broken string) mutants.Edit {
	return mutants.Edit{File: "replication/postgres/" + file, Text: text, Broken: broken}
}

var mutantsOfReads = []mutants.Mutant{
	{
		Name: "a snapshot leaves out tombstones",
		Edits: []mutants.Edit{edit("read.go",
			`"read a snapshot", sqlSnapshot,`,
			`"read a snapshot", mutatedText(mutated, sqlSnapshot, "ORDER BY", "AND NOT s.deleted ORDER BY"),`)},
		Tests: map[string]string{
			"TestContract/Snapshot":    "the ids are",
			"TestTombstoneBelowCursor": "has a store that is deleted",
		},
	},
	{
		Name:  "a page hides that there is more",
		Edits: []mutants.Edit{edit("read.go", "page.More = true", "page.More = !mutated")},
		Tests: map[string]string{
			"TestContract/ChangesPaged": "the feed is not what it is in one",
			"TestFeedMissesNothing":     "faults, the first:",
		},
	},
	{
		Name: "a page shows changes above an open transaction",
		Edits: []mutants.Edit{edit("read.go",
			`"read changes", s.plain(sql),`,
			`"read changes", mutatedText(mutated, sql, "AND xid < ", "AND '0' < "),`)},
		Tests: map[string]string{
			"TestHorizon":           "the reader saw map[b:true]",
			"TestFeedMissesNothing": "faults, the first:",
		},
	},
	{
		Name: "a floor leaves out transactions of ours that are open",
		Edits: []mutants.Edit{
			edit("floor.go", "q.Queue(sqlFloor,",
				`q.Queue(mutatedText(mutated, sqlFloor, "WHERE a.pid", "WHERE false AND a.pid"),`),
		},
		Tests: map[string]string{"TestFloor": "while transaction", "TestFeedMissesNothing": "faults, the first:"},
	},
	{
		Name: "a commit's floor passes an earlier commit that is open",
		Edits: []mutants.Edit{
			edit("commit.go", "q.Queue(sqlOwnFloor,", `q.Queue(mutatedText(mutated, sqlOwnFloor, "> 0", "< 0"),`),
		},
		Tests: map[string]string{"TestCommitsCarryTheirFloor": "while transaction"},
	},
	{
		Name: "the horizon steps over a number without visible changes",
		Edits: []mutants.Edit{edit("read.go", `"read the head", s.plain(sqlHead),`,
			`"read the head", mutatedText(mutated, s.plain(sqlHead), "xid = n", "xid >= n"),`)},
		Tests: map[string]string{"TestCommitsCarryTheirFloor": "while transaction"},
	},
	{
		Name:  "a first poll ignores the floor that its cursor stands on",
		Edits: []mutants.Edit{edit("read.go", "sql != sqlPage &&", "sql != sqlPage && !mutated &&")},
		Tests: map[string]string{"TestCommitsCarryTheirFloor": "falls back"},
	},
	{
		Name:  "a floor is not looked for while changes wait",
		Edits: []mutants.Edit{edit("floor.go", "urgent || row.waiting ||", "urgent || row.waiting && !mutated ||")},
		Tests: map[string]string{"TestFloorForAnHour": "writes are held up"},
	},
	{
		Name: "the feed is cut without a word",
		Edits: []mutants.Edit{edit("prune.go",
			"sqlDropChanges, last.XID, int64(last.ID)); err != nil {",
			"sqlDropChanges, last.XID, int64(last.ID)); err != nil || mutated {")},
		Tests: map[string]string{
			"TestContract/Prune":              "Changes after the pruned cursor",
			"TestContract/PruneKeepsPromises": "without saying so",
		},
	},
}

var mutantsOfCommits = []mutants.Mutant{
	{
		Name: "any empty database is taken",
		Edits: []mutants.Edit{
			edit("check.go", "case version == 0 && s.cfg.Begun", "case !mutated && version == 0 && s.cfg.Begun"),
		},
		Tests: map[string]string{"TestEmptyDatabaseOfAnOldDeployment": "an empty database is taken"},
	},
	{
		Name: "rows are not locked",
		Edits: []mutants.Edit{
			edit("commit_sql.go",
				"q.Queue(sqlLockRows,",
				`q.Queue(mutatedText(mutated, sqlLockRows, "FOR UPDATE", ""),`),
			edit("recall.go", "if len(w.bodies) > 0 ||", "if mutated || len(w.bodies) > 0 ||"),
		},
		Tests: map[string]string{"TestContract/ConcurrentCommits": "_checks.go:",
			"TestContract/NotesStorm":    "notes_checks.go:",
			"TestContract/RacingWriters": "the number of winners"},
	},
	{
		Name: "a commit does not wait for a change of epoch",
		Edits: []mutants.Edit{
			edit("commit_sql.go",
				"q.Queue(sqlLockEpoch, lockEpoch)",
				"if !mutated { q.Queue(sqlLockEpoch, lockEpoch) }"),
			edit("recall.go",
				"q.Queue(sqlLockEpochSoon, lockEpoch)",
				"if !mutated { q.Queue(sqlLockEpochSoon, lockEpoch) }"),
		},
		Tests: map[string]string{"TestEpoch/store": "want epoch 2", "TestEpoch/report": "want epoch 2"},
	},
	{
		Name: "remembered rows are not compared with those that are stored",
		Edits: []mutants.Edit{edit("recall.go",
			"q.Queue(sqlRecalled,",
			`q.Queue(mutatedText(mutated, mutatedText(mutated, sqlRecalled,
				"AND q.rev = u.rev - 1 AND q.live AND q.service_s = u.service_s", ""), "AND epoch = $1", ""),`)},
		Tests: map[string]string{"TestRecall": "the queue is", "TestRecallEndsWithTheEpoch": "in the next epoch: "},
	},
	{
		Name:  "what others wrote is shown with the token of this transaction",
		Edits: []mutants.Edit{edit("commit.go", "|| c.showsOthers() {", "|| c.showsOthers() && !mutated {")},
		Tests: map[string]string{"TestTokenOfWhatOthersWrote/too_old": "what it shows is of",
			"TestTokenOfWhatOthersWrote/closed": "what it shows is of"},
	},
	{
		Name:  "a warning at COMMIT is ignored",
		Edits: []mutants.Edit{edit("commit.go", ".(*pgconn.Notice); ok {", ".(*pgconn.Notice); ok && !mutated {")},
		Tests: map[string]string{"TestOutcomeUnknown": "cancelled in COMMIT: <nil>"},
	},
	{
		Name: "a deadline cancels a commit",
		Edits: []mutants.Edit{edit("pool.go",
			"pc.BeforeConnect = neverCancel",
			"if !mutated { pc.BeforeConnect = neverCancel }")},
		Tests: map[string]string{"TestDeadlineDoesNotCancel": "or the commit does not wait any more"},
	},
	{
		Name: "the gate is not asked before COMMIT",
		Edits: []mutants.Edit{
			edit("commit.go",
				"epoch, err := s.cfg.Gate.Check()\n		if err != nil {",
				"epoch, err := s.cfg.Gate.Check()\n		if err != nil && !mutated {"),
			edit("commit.go",
				"if err := s.gate(c.epoch); err != nil {",
				"if err := s.gate(c.epoch); err != nil && !mutated {"),
		},
		Tests: map[string]string{
			"TestGate/none,_report_false":                 "it was committed too late",
			"TestGate/none,_report_true":                  "it was committed too late",
			"TestGate/is_of_the_next_epoch,_report_false": "it was committed too late",
			"TestGate/is_of_the_next_epoch,_report_true":  "it was committed too late",
		},
	},
	{
		Name:  "the gate is not asked after COMMIT",
		Edits: []mutants.Edit{edit("commit.go", "late != nil {", "late != nil && !mutated {")},
		Tests: map[string]string{
			"TestGate/ends_before_the_answer,_report_false": "Commit: <nil>",
			"TestGate/ends_before_the_answer,_report_true":  "Commit: <nil>",
		},
	},
}
