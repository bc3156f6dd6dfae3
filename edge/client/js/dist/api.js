// The queries and answers of the HTTP API. /docs of a node explains every member. Times are RFC 3339.
export {};
