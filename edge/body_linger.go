package edge

import (
	"io"
	"net/http"

	"github.com/klauspost/compress/gzhttp"
)

// Many clients, Python's among them, send the whole body before they read. Closing on unread bytes resets the
// connection, and they never see why they were refused. So a refusal goes out at once, and the body is then discarded.
const (
	// discardedByServer is the size from which net/http closes a connection rather than discard a body.
	discardedByServer = 256 << 10
	// maxLinger bounds the bytes that are discarded. The request's read deadline bounds the time.
	maxLinger = 1 << 30
)

// mustLinger tells whether net/http may close the connection while the client is still sending.
func mustLinger(r *http.Request) bool {
	n := r.ContentLength
	return r.ProtoMajor == 1 && n != 0 && (n < 0 || n >= discardedByServer || r.Close || r.Header.Get("Expect") != "")
}

// prepareLinger sets the headers of a refusal that linger follows.
func prepareLinger(h http.Header, r *http.Request) {
	if !mustLinger(r) {
		return
	}
	h.Set("Connection", "close") // clients that listen stop sending
	if len(r.Header["Accept-Encoding"]) > 0 {
		h.Set(gzhttp.HeaderNoCompression, "1") // a compressed answer would not end before the handler does
	}
}

// linger sends the refusal that was written, and discards the rest of the body.
func linger(w http.ResponseWriter, r *http.Request) {
	if mustLinger(r) && http.NewResponseController(w).Flush() == nil {
		_, _ = io.CopyN(io.Discard, r.Body, maxLinger)
	}
}
