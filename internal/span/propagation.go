package span

// A commit belongs to its first traced write and links to the others. Forwarding carries up to 32 traces in a header,
// because older nodes would refuse a new field. Change rows carry none, because all rows would grow for a few.
