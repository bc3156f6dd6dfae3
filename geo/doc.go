// Package geo answers "what is near this point": exactly, anywhere on Earth, while the points change.
//
// It provides points on the sphere, H3 cells, and Index, an in-memory tree over cells. Thousands of readers can search
// an Index without a lock while a writer inserts, moves and deletes points.
//
// It promises:
//   - Distances are great circles (haversine) on a sphere of EarthRadius, the mean radius 6,371,008.8 m.
//   - Nearby is exact. It misses nothing within the bound, and it orders by distance, then by the owner's ids. This
//     also holds at the poles, across the antimeridian, in pentagons and at the antipode.
//   - A search sees one consistent state of the index, no older than the last Update that returned before it began.
//
// It must not know what a point stands for: no stores, no queues, no storage, no network. The owner numbers its items
// with dense Refs and keeps all other data about them.
package geo
