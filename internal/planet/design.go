package planet

// A dead server keeps its port and stays down, because a supervisor would hide faults and race with tests.
//
// TCP proxies cut or delay links, because tc netem needs root. They cost a sixth of the machine, so they run only when
// needed. They cannot drop UDP or one direction. So partition tests give each region a network namespace, and a router
// between them drops packets (Planet.Drop). Rejected: nftables is not installed everywhere. Blackhole routes at the
// sender fail at once, unlike a partition. Named namespaces outlive a crash.
