// Package edge is the HTTP node. It answers reads from memory, which the change feed keeps current. It hands writes to
// the batcher and describes its API in an OpenAPI document.
//
// It promises:
//   - Nearby responses are exact.
//   - A node that has started keeps answering reads from memory, whatever else is down.
//   - Bad input is reported field by field.
//   - A write is acknowledged only when it is durable.
//
// It must not know which database it runs on. Stores reach it through the contract of package replication.
package edge
