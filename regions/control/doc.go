// Package control keeps the regions' agreed state: which region is primary, in which epoch, and who may confirm its
// writes. Each region has one voter, and the voters agree through raft. Every other node follows within a second. Any
// node may propose a change. The package also provides the lease, which a node needs to acknowledge a write.
//
// It promises:
//
//   - Only regions.Apply changes the state, in the same order for everybody.
//   - A node remembers the state across a restart, and reports how fresh it is.
//   - A voter that lost its disk neither votes nor leads until it has caught up.
//   - Only nodes of this cluster that have the cluster key take part.
//
// It decides nothing. It knows no databases, health or routes.
package control
