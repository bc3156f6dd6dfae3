package control

// --control-listen serves raft and signed calls. Two ports would double the flags and firewall rules. Voters challenge
// each other with the cluster key, naming cluster, incarnation and region. Raft knows voters by region name, so
// addresses can change without consensus.
//
// Leadership leaves the primary region, so one failure does not take both. It moves to the nearest voter five
// heartbeats after a change. An immediate move to a distant voter would let the new lease lapse.
//
// Voters stand for election at most half a second apart, and callers wait at a voter for the new leader.
