package main

import "slices"

const (
	// rangesAfter is how many rows are sent in the order of the file. An index of that size has few pages.
	rangesAfter = 20_000
	sampleEvery = 40
	idRanges    = 32
	// The chunk of a range is one transaction of the server. All of them together take a few megabytes.
	rangeRows, rangeBytes = 500, 152 << 10
)

// openChunks are the chunks that are being filled. A long import fills one for each range of ids: a transaction of
// random ids rewrites a page of the database's index for each row, while neighbours share pages. A store's rows keep
// their order, because they fall into one range.
type openChunks struct {
	send    func(*chunk)
	inOrder bool // never divide into ranges

	rows   int
	sample []string
	bounds []string // the last id of each range but the last; nil: there is one chunk
	chunks [idRanges]chunk
}

// chunkOf returns the chunk for the next row.
func (o *openChunks) chunkOf(id string) *chunk {
	switch o.rows++; {
	case o.inOrder || o.bounds != nil:
	case o.rows > rangesAfter:
		o.flush()
		slices.Sort(o.sample)
		for i := 1; i < idRanges; i++ {
			o.bounds = append(o.bounds, o.sample[i*len(o.sample)/idRanges])
			o.chunks[i] = chunk{make([]byte, 0, rangeBytes+8<<10), make([]sentRow, 0, rangeRows)}
		}
	case o.rows%sampleEvery == 0:
		o.sample = append(o.sample, id)
	}
	i, _ := slices.BinarySearch(o.bounds, id)
	return &o.chunks[i]
}

func (o *openChunks) sendIfFull(c *chunk) {
	rows, bytes := chunkRows, chunkBytes
	if o.bounds != nil {
		rows, bytes = rangeRows, rangeBytes
	}
	if len(c.rows) >= rows || len(c.body) > bytes {
		o.cut(c)
	}
}

// flush sends every row that waits.
func (o *openChunks) flush() {
	for i := range o.chunks {
		o.cut(&o.chunks[i])
	}
}

// cut sends a copy and keeps the buffers. Growing them again and again would fragment the heap.
func (o *openChunks) cut(c *chunk) {
	if len(c.rows) > 0 {
		o.send(&chunk{slices.Clone(c.body), slices.Clone(c.rows)})
		c.body, c.rows = c.body[:0], c.rows[:0]
	}
}
