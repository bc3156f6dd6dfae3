package edge

import (
	"strconv"
	"time"
)

// jsonText is a response that encodes itself. It bypasses encoding/json, which rescans a marshaler's output.
type jsonText interface{ appendTo([]byte) []byte }

// appendTo appends the same text as encoding/json, but faster. One request may need a thousand of these.
func (a *QueueAnswer) appendTo(b []byte) []byte {
	b = append(append(append(b, `{"id":"`...), a.ID...), '"') // an id needs no escapes
	b = appendNumber(append(b, `,"length":`...), a.Length)
	b = appendNumber(append(b, `,"wait_s":`...), a.WaitS)
	b = appendNumber(append(b, `,"wait_low_s":`...), a.WaitLowS)
	b = appendNumber(append(b, `,"wait_high_s":`...), a.WaitHighS)
	if a.Basis == nil {
		b = append(b, `,"basis":null`...)
	} else {
		b = append(append(append(b, `,"basis":"`...), *a.Basis...), '"')
	}
	if a.UpdatedAt == nil {
		b = append(b, `,"updated_at":null`...)
	} else {
		b = append(a.UpdatedAt.AppendFormat(append(b, `,"updated_at":"`...), time.RFC3339Nano), '"')
	}
	b = appendNumber(append(b, `,"age_s":`...), a.AgeS)
	if a.ReportedWaitS != nil {
		b = appendNumber(append(b, `,"reported_wait_s":`...), a.ReportedWaitS)
	}
	if a.ClosedUntil != nil {
		b = append(a.ClosedUntil.AppendFormat(append(b, `,"closed_until":"`...), time.RFC3339Nano), '"')
	}
	if a.ClosesFirst {
		b = append(b, `,"closes_first":true`...)
	}
	b = strconv.AppendBool(append(b, `,"applied":`...), a.Applied)
	if a.Reason != "" {
		b = appendJSON(append(b, `,"reason":`...), a.Reason)
	}
	return append(strconv.AppendBool(append(b, `,"clamped":`...), a.Clamped), '}')
}

func appendNumber[T int | int64](b []byte, n *T) []byte {
	if n == nil {
		return append(b, "null"...)
	}
	return strconv.AppendInt(b, int64(*n), 10)
}

func (a *QueuesAnswer) appendTo(b []byte) []byte {
	b = append(b, `{"results":[`...)
	for i := range a.Results {
		if i > 0 {
			b = append(b, ',')
		}
		if r := &a.Results[i]; r.Queue != nil {
			b = r.Queue.appendTo(b)
		} else {
			b = appendJSON(b, r)
		}
	}
	return append(b, "]}"...)
}
