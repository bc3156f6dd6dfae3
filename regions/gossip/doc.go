// Package gossip tells every node of a deployment about the others: their health, addresses, load and lag. From that it
// builds the regions.View that the rest of the node reads.
//
// It promises:
//
//   - The view is only a hint. It steers reads and wakes the controller, but never decides who writes.
//   - A node of another deployment, or without the key, cannot join.
//   - The sides of a network partition find each other again without help.
//   - Input from the network is checked before use, and all that is kept of it is bounded.
//
// It knows no HTTP, raft or SQL. No other package knows memberlist.
package gossip
