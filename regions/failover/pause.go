package failover

// These shortcuts keep the pause of a move short. docs/design/failover.md numbers the steps.
//
// Standbys that did not line up get help. The command to follow carries the new primary's identity and history, which
// saves ten round trips. A standby checks it, or asks if it is missing. It also gets the timeline's history file and up
// to 200 ms to read it, which saves three more. A standby that lacks part of its own timeline gets no file, because a
// promotion would then record a wrong fork. A repeated command leaves a connecting standby alone for 10 s.
//
// Steps overlap.
//
//   - Standbys follow while step 7 commits. The target is already fixed, and nobody has a lease yet. A reinstated
//     primary or a replacement target waits for the commit.
//   - The lease of a fenced source need only end before step 5, because that source commits nothing.
//   - The target's nodes ask for the lease early, and the leader proposes it right after step 7. It still counts from
//     the request. A write waits up to 1 s for it.
//   - The target learns its standbys' names early. Nothing waits for a second standby, and the rewind starts a second
//     late.
//   - An empty raft entry follows each change, so voters learn of the commit at once.
//
// Connections are ready. A busy server is slow to fork. So nodes in standby regions keep four write connections with
// prepared statements. An agent keeps its sessions and writes only what has changed. A fence ends only sessions in a
// transaction that may write. One reader for each node retries a dead server, every 200 ms.
//
// postgresql.conf has no comments, because every process rereads it about six times.
