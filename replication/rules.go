package replication

// These tests cover rules 1 to 9 of docs/design. The mutants are part of every run.
//
//   - Rule 1: TestRevDecides, TestFeedOppositeOrderOfCommit, TestStaleReadsMutant. Mutants: revs ignored or restarted,
//     no row lock.
//   - Rule 2: TestHorizon, TestFloor, TestCommitsCarryTheirFloor, TestFeedMissesNothing. Mutants: no horizon, a floor
//     too high, a full page taken as the last.
//   - Rule 3: TestFeedConverges, TestTombstoneBelowCursor, TestFeedSnapshotThenTail. Mutants: no tombstones. Broken
//     once by hand: early service, late cursor.
//   - Rule 4: TestFeedPruned, TestFeedForkBehindMemory, TestFeedDatabaseGoesBack. Mutants: pruning not recorded. Broken
//     once by hand: fork, pruning or rewind ignored.
//   - Rule 5: TestTokensAcrossAFork, TestReadTokensOutliveAFork, TestFeedCoversWhatIsRead, TestTokenOfWhatOthersWrote.
//     Mutants: a token of the transaction alone. Broken once by hand: forks ignored, token too early.
//   - Rule 6: TestFeedLatest, TestFeedLatestAsksThePrimary. Mutants: primary not asked.
//   - Rule 7: TestEpoch, TestGate, TestConcurrentCommits. Mutants: no epoch lock, no lease check.
//   - Rule 8: TestBatcher…. Mutants: no folding. Broken once by hand: stores shared or never freed, overtaking, no
//     waiting.
//   - Rule 9: TestContract, TestForwardNeverTwice, TestQueueUpdateApply. Mutants: keys not looked up. Broken once by
//     hand: another body replayed, old reports winning.
