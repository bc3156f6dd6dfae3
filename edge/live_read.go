package edge

import (
	"errors"
	"fmt"
	"io"
	"time"
	"unicode/utf8"

	"github.com/gobwas/ws"
)

// liveFault ends a connection because of something that the client sent.
type liveFault struct {
	code   ws.StatusCode
	why    string
	reason string
}

func (f *liveFault) Error() string { return fmt.Sprintf("%d %s", f.code, f.why) }

// frameReader assembles a client's frames into messages. It buffers at most one message of maxLiveMessage bytes.
type frameReader struct {
	r       func([]byte) (int, error)
	header  [ws.MaxHeaderSize - 2]byte
	state   ws.State
	partial []byte // of a fragmented message
}

// Read implements io.Reader.
func (f *frameReader) Read(b []byte) (int, error) { return f.r(b) }

// next reads one frame. It returns a control frame, or the message that the frame completes. For an unfinished message
// it returns OpContinuation and a nil payload. The error is a *liveFault or the reader's error.
func (f *frameReader) next() (ws.OpCode, []byte, error) {
	h, err := ws.ReadHeaderBuffer(f, f.header[:])
	switch {
	case errors.Is(err, ws.ErrHeaderLengthMSB), errors.Is(err, ws.ErrHeaderLengthUnexpected):
		return 0, nil, &liveFault{closeProtocol, "the length of a frame is not one", endProtocol}
	case err != nil:
		return 0, nil, err
	}
	if err := ws.CheckHeader(h, f.state); err != nil {
		return 0, nil, &liveFault{closeProtocol, err.Error(), endProtocol}
	}
	if h.OpCode == ws.OpBinary {
		return 0, nil, &liveFault{closeUnsupported, "messages are JSON text, not binary", endProtocol}
	}
	if h.Length+int64(len(f.partial)) > maxLiveMessage && !h.OpCode.IsControl() {
		return 0, nil, &liveFault{
			closeTooBig, fmt.Sprintf("a message has at most %d bytes", maxLiveMessage), endProtocol,
		}
	}
	// The buffer grows with the bytes received, not with the announced length.
	payload, err := io.ReadAll(io.LimitReader(f, h.Length))
	if err != nil {
		return 0, nil, err
	}
	if int64(len(payload)) < h.Length {
		return 0, nil, io.ErrUnexpectedEOF
	}
	ws.Cipher(payload, h.Mask, 0)
	if h.OpCode.IsControl() {
		return h.OpCode, payload, nil
	}
	if h.OpCode == ws.OpText && h.Fin {
		return text(payload)
	}
	f.partial = append(f.partial, payload...)
	if !h.Fin {
		f.state = f.state.Set(ws.StateFragmented)
		return ws.OpContinuation, nil, nil
	}
	payload, f.partial = f.partial, nil
	f.state = f.state.Clear(ws.StateFragmented)
	return text(payload)
}

func text(payload []byte) (ws.OpCode, []byte, error) {
	if !utf8.Valid(payload) {
		return 0, nil, &liveFault{closeInvalidText, "a message is not valid UTF-8", endProtocol}
	}
	return ws.OpText, payload, nil
}

// allowance is a token bucket. It fills over time, up to a burst.
type allowance struct {
	left float32
	last int64
}

func (a *allowance) take(now int64, perSecond int) bool {
	if perSecond < 0 {
		return true
	}
	most := float32(perSecond * messageBurst)
	if a.last == 0 {
		a.left = most
	} else {
		a.left = min(most, a.left+float32(now-a.last)/1e9*float32(perSecond))
	}
	a.last = now
	if a.left < 1 {
		return false
	}
	a.left--
	return true
}

// listen reads from the client until it disconnects or breaks a rule. It runs in its own goroutine and keeps its stack
// small. Work that needs more stack runs in a short-lived goroutine.
func (c *liveConn) listen() {
	f := &frameReader{r: c.read, state: ws.StateServerSide}
	var rate allowance
	for {
		op, payload, err := f.next()
		if err == nil {
			if !f.state.Fragmented() {
				c.began.Store(0)
			}
			if !rate.take(time.Now().UnixNano(), c.hub.cfg.Messages) {
				c.refuse(&apiError{kind: kindTooManyMessages,
					detail: fmt.Sprintf("more than %d messages a second came", c.hub.cfg.Messages)})
				err = &liveFault{closePolicy, "too many messages", endFlood}
			}
		}
		if err == nil {
			err = c.hear(op, payload)
		}
		if err != nil {
			c.hangUp(err)
			return
		}
	}
}

// hear handles one frame or message. When it returns, the reply has left the mailbox.
func (c *liveConn) hear(op ws.OpCode, payload []byte) error {
	switch op {
	case ws.OpContinuation, ws.OpPong:
		return nil
	case ws.OpPing:
		frame := append([]byte{0x80 | byte(ws.OpPong), byte(len(payload))}, payload...)
		c.say(liveAnswer{frame: frame})
	case ws.OpClose:
		return closeFault(payload)
	default:
		c.hub.metrics.received.Inc()
		done := make(chan struct{})
		c.hub.talks.Go(func() {
			defer close(done)
			if err := c.obey(payload); err != nil {
				c.refuse(err)
			}
		})
		<-done
	}
	c.awaitTaken()
	return nil
}

// closeFault answers a close frame with the same code.
func closeFault(payload []byte) *liveFault {
	if len(payload) == 0 {
		return &liveFault{closeNormal, "", endClient}
	}
	if len(payload) == 1 {
		return &liveFault{closeProtocol, "a close frame with half a code", endProtocol}
	}
	code, why := ws.ParseCloseFrameData(payload)
	if err := ws.CheckCloseFrameData(code, why); err != nil {
		return &liveFault{closeProtocol, err.Error(), endProtocol}
	}
	if code >= 5000 { // RFC 6455, 7.4.2, which the library does not check
		return &liveFault{closeProtocol, "a close code that is none", endProtocol}
	}
	return &liveFault{code, "", endClient}
}

// hangUp ends a connection after a read error or a client's fault.
func (c *liveConn) hangUp(err error) {
	var fault *liveFault
	if !errors.As(err, &fault) {
		c.end(endClient)
		return
	}
	c.began.Store(0)
	c.close(fault.code, fault.why, fault.reason)
	c.discard()
}
