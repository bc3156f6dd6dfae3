// Package dnsserver answers DNS queries for one zone with the addresses of the nodes that a client should use. They
// belong to the nearest fit region, chosen by the same function as all other routing.
//
// It is the authority for its zone and nothing else. It offers no recursion and no transfers. No answer is much longer
// than its query, and UDP answers are rate-limited. No packet can make it fail. It knows no HTTP and no gossip, and no
// other package knows the DNS library.
package dnsserver
