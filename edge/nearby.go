package edge

import (
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"
)

var jsonHeader, noStoreHeader = []string{"application/json"}, []string{"no-store"}

// nearby answers GET /v1/nearby. It is the hot path and works from memory. It writes JSON by hand, because an encoder
// would cost more than the search.
func (s *Server) nearby(c echo.Context) error {
	r := c.Request()
	now := s.now()
	q, err := parseNearby(r.URL.RawQuery, now)
	if err != nil {
		return err
	}
	pos, err := s.read(r, q.level)
	if err != nil {
		return err
	}
	now = s.now() // reading may have waited
	sc := scratches.Get().(*scratch)
	defer scratches.Put(sc)
	more, err := s.search(r.Context(), pos.state, &q, now, sc)
	if err != nil {
		return err
	}
	s.cover(&pos)
	if q.fields >= firstExtra {
		s.fetchExtras(r.Context(), &pos, sc)
	}
	if q.fields&(fieldName|fieldAddress) != 0 {
		s.fetchDetails(r.Context(), pos.state, sc)
		s.coverDetails(r.Context(), &pos, sc)
	}
	s.writeNearby(sc, &q, pos, now, more)

	w := c.Response()
	h := w.Header()
	h["Content-Type"] = jsonHeader
	h["Cache-Control"] = noStoreHeader
	values := [2]string{pos.token, strconv.Itoa(len(sc.body))} // one allocation for both
	h[headerToken], h["Content-Length"] = values[:1:1], values[1:]
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	_, err = w.Write(sc.body)
	return err
}

// writeNearby writes the answer to sc.body.
func (s *Server) writeNearby(sc *scratch, q *nearbyQuery, pos position, now time.Time, more bool) {
	b := append(sc.body[:0], `{"stores":[`...)
	for i := range sc.found {
		if i > 0 {
			b = append(b, ',')
		}
		b = s.appendFound(b, &sc.found[i], q, now)
		if q.fields >= firstExtra {
			b = appendExtras(b, sc.extras[i], q.fields)
		}
	}
	b = append(b, `],"region":"`...)
	b = append(b, s.cfg.Region...)
	b = append(b, `","as_of":"`...)
	b = appendTime(b, pos.applied.At.UnixMilli())
	b = append(b, `","lag_s":`...)
	b = appendMilli(b, max(0, now.Sub(pos.applied.At).Seconds()))
	b = append(b, `,"next_cursor":`...)
	if more {
		last := &sc.found[len(sc.found)-1]
		b = append(b, '"')
		b = cursor{query: q.fingerprint(), key: last.key, mark: last.mark, id: last.record.id}.appendTo(b)
		b = append(b, '"')
	} else {
		b = append(b, "null"...)
	}
	sc.body = append(b, "}\n"...)
}

func (s *Server) appendFound(b []byte, f *found, q *nearbyQuery, now time.Time) []byte {
	d := f.details
	if q.fields != allFields || d == "" || !q.future.IsZero() {
		return appendFields(b, f, q, now)
	}
	end := detailsEnd(d, partFirst)
	b = append(b, d[detailsHead:end]...)
	b = appendMilli(b, float64(f.distance))
	b = append(b, d[end:]...)
	o := f.slot.opening(f.record.attrs, now)
	b = append(b, o.all...)
	return append(appendQueue(b, f, o, allFields, now), '}')
}

// appendFields is appendFound for some of the fields, or for a store whose details are not in memory.
func appendFields(b []byte, f *found, q *nearbyQuery, now time.Time) []byte {
	rec, fields, start := f.record, q.fields, len(b)
	var d detailsView
	if fields&(fieldName|fieldLat|fieldLng|fieldAddress) != 0 {
		d = viewDetails(rec, f.details)
	}
	// Each member writes its comma first; the first one becomes the brace.
	if fields&fieldID != 0 {
		b = append(append(b, `,"id":"`...), rec.id...) // ids need no escaping
		b = append(b, '"')
	}
	if fields&fieldName != 0 {
		b = append(append(b, `,"name":`...), d.name...)
	}
	if fields&fieldLat != 0 {
		b = append(append(b, textLat...), d.lat...)
	}
	if fields&fieldLng != 0 {
		b = append(append(b, textLng...), d.lng...)
	}
	if fields&fieldDistance != 0 {
		b = appendMilli(append(b, textMiddle...), float64(f.distance))
	}
	if fields&fieldAddress != 0 {
		b = append(append(b, textAddress...), d.address...)
	}
	if fields&(fieldOpen|fieldOpensAt|fieldClosesAt) != 0 {
		o := q.opening(f.slot, rec.attrs, now)
		for _, m := range [...]struct {
			field      fieldMask
			name, text string
		}{
			{fieldOpen, textOpen, o.open},
			{fieldOpensAt, textOpensAt, o.opens},
			{fieldClosesAt, textClosesAt, o.closes},
		} {
			if fields&m.field != 0 {
				b = append(append(b, m.name...), m.text...)
			}
		}
	}
	if fields&(fieldQueue|fieldLast) != 0 {
		b = appendQueue(b, f, f.slot.opening(rec.attrs, now), fields, now)
	}
	if fields&fieldQueue != 0 && !q.future.IsZero() {
		b = appendExpected(b, f, q.future)
	}
	if len(b) == start { // no member was written
		b = append(b, '{')
	}
	b[start] = '{'
	return append(b, '}')
}

// appendQueue writes the member queue. If the current line is unknown, queue is null, and last_report follows if there
// is a report.
func appendQueue(b []byte, f *found, o *opening, fields fieldMask, now time.Time) []byte {
	q := f.queue
	var l line
	if q.known() {
		l = f.slot.line(f.record.attrs, q, o, now)
	}
	if !l.known() {
		if fields&fieldQueue != 0 {
			b = append(b, `,"queue":null`...)
		}
		if q.known() && fields&fieldLast != 0 {
			b = strconv.AppendInt(append(b, `,"last_report":{"length":`...), int64(q.length()), 10)
			b = append(appendReport(b, q, now), '}')
		}
		return b
	}
	if fields&fieldQueue == 0 {
		return b
	}
	b = strconv.AppendInt(append(b, `,"queue":{"length":`...), int64(q.length()), 10)
	b = l.appendWait(appendReportedWait(b, q))
	if b = append(b, `,"usual_length":`...); l.Seen {
		b = appendMilli(b, tenth(l.Usual))
	} else {
		b = append(b, "null"...)
	}
	return append(appendReport(b, q, now), '}')
}

// appendReport writes the time and age of the last report.
func appendReport(b []byte, q liveQueue, now time.Time) []byte {
	b = append(b, `,"updated_at":"`...)
	b = appendTime(b, q.unixMilli())
	b = append(b, `","age_s":`...)
	return strconv.AppendInt(b, max(0, (now.UnixMilli()-q.unixMilli())/1000), 10)
}

// appendExpected writes the expected line at the requested time, or null if it is unknown.
func appendExpected(b []byte, f *found, t time.Time) []byte {
	a := f.record.attrs
	l := f.slot.line(a, f.queue, f.slot.openingAt(a, t), t)
	if !l.known() {
		return append(b, `,"expected":null`...)
	}
	b = appendMilli(append(b, `,"expected":{"length":`...), tenth(l.Length))
	return append(l.appendWait(b), '}')
}

// ageS returns the age of an observation in whole seconds. It returns 0 for a future time from a fast clock.
func ageS(at, now time.Time) int64 { return max(0, int64(now.Sub(at)/time.Second)) }

// appendMilli writes a non-negative number with up to three decimals.
func appendMilli(b []byte, v float64) []byte {
	milli := int64(math.Round(v * 1000))
	b = strconv.AppendInt(b, milli/1000, 10)
	rest := milli % 1000
	if rest == 0 {
		return b
	}
	b = append(b, '.', byte('0'+rest/100), byte('0'+rest/10%10), byte('0'+rest%10))
	for b[len(b)-1] == '0' {
		b = b[:len(b)-1]
	}
	return b
}

// appendTime writes Unix milliseconds in UTC like time.RFC3339Nano, without trailing zeros. Its fast path ends with the
// year 9999. It exists for the hot path, where formatting six times per response costs more than the distances.
func appendTime(b []byte, ms int64) []byte {
	const day = 24 * 60 * 60 * 1000
	if ms < 0 || ms >= 253402300800000 { // the year 10000
		return time.UnixMilli(ms).UTC().AppendFormat(b, time.RFC3339Nano)
	}
	days, rest := ms/day, uint32(ms%day)
	// The civil date in a calendar whose years begin in March, so that the leap day is the last one.
	z := uint32(days) + 719468
	era := z / 146097
	doe := z % 146097
	yoe := (doe - doe/1460 + doe/36524 - doe/146096) / 365
	doy := doe - (365*yoe + yoe/4 - yoe/100)
	shifted := (5*doy + 2) / 153
	month, year := shifted+3, yoe+era*400
	if month > 12 {
		month, year = month-12, year+1
	}
	seconds, milli := rest/1000, rest%1000
	b = append(b, "0000-00-00T00:00:00.000Z"...)
	t := b[len(b)-len("0000-00-00T00:00:00.000Z"):]
	putTwo(t, 0, year/100)
	putTwo(t, 2, year%100)
	putTwo(t, 5, month)
	putTwo(t, 8, doy-(153*shifted+2)/5+1)
	putTwo(t, 11, seconds/3600)
	putTwo(t, 14, seconds/60%60)
	putTwo(t, 17, seconds%60)
	t[20] = '0' + byte(milli/100)
	putTwo(t, 21, milli%100)
	switch {
	case milli == 0:
		t[19] = 'Z'
		return b[:len(b)-4]
	case milli%100 == 0:
		t[21] = 'Z'
		return b[:len(b)-2]
	case milli%10 == 0:
		t[22] = 'Z'
		return b[:len(b)-1]
	}
	return b
}

// putTwo writes a number below 100 as two digits.
func putTwo(b []byte, at int, v uint32) { b[at], b[at+1] = '0'+byte(v/10), '0'+byte(v%10) }
