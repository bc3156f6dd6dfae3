package replication

// The time of the feed's next poll depends on what is happening:
//
//   - An idle feed polls when the WAL moves, or after 250 ms.
//   - While changes arrive or a transaction is open, it waits ten times the last poll's duration, within 5 to 10 ms.
//   - It polls at once after a full page, or when somebody waits for memory. Waiters share one poll.
//   - It polls at once after this node's commit, unless a poll has just ended.
//   - In a long silence with an open transaction, or with --postgres-conns 1, it waits 10 ms after one minute and 50 ms
//     from five minutes on.
//   - On SQLite it polls after a commit, or after 250 ms.
