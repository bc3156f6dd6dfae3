package gossip

// This package adapts memberlist in these ways:
//
//   - Probes go out every 700 ms and time out after 300 ms.
//   - The deployment's name labels each packet and goes into the key. So a shared secret does not merge two
//     deployments.
//   - Metadata holds only name and region, because it is limited to 512 bytes. The rest is one message of up to 1,150
//     bytes, which fits a packet. It goes out on important changes and every 5 s. The greatest (start time, counter)
//     wins, and a node with a slow clock raises its start time.
//   - Nodes retry seeds and dead nodes every 5 to 10 s. memberlist gives up on them, so a partition would never heal.
//   - A node that dies three times in quick succession is not used until it has been stable for about 90 s.
