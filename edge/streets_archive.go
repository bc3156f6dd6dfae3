package edge

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

const (
	// archiveStart is the part of a PMTiles file that holds the header and the root directory.
	archiveStart = 16 << 10
	// maxArchiveSection bounds the metadata and the root directory after unpacking.
	maxArchiveSection = 16 << 20

	archivePlain, archiveGzip = 1, 2 // kinds of compression
	archiveVector             = 1    // the tile type MVT
)

// archiveHeader is the header of PMTiles version 3: https://github.com/protomaps/PMTiles/blob/main/spec/v3/spec.md.
type archiveHeader struct {
	_                             [7]byte
	Version                       uint8
	Root, Metadata, Leaves, Tiles archiveSection
	_                             [25]byte
	Compression, TileCompression  uint8
	TileType, MinZoom, MaxZoom    uint8
	Bounds                        [4]int32 // west, south, east, north in 1e-7 degrees
	_                             [9]byte
}

type archiveSection struct{ Offset, Length uint64 }

// archiveInfo is what the page must know of an archive: see console/src/map/streets/archive.ts.
type archiveInfo struct {
	File    string       `json:"file"`
	Schema  string       `json:"schema"`
	MinZoom uint8        `json:"min_zoom"`
	MaxZoom uint8        `json:"max_zoom"`
	Bounds  [4]float64   `json:"bounds"`
	Credit  []creditPart `json:"credit"`
}

// creditPart is a piece of an attribution. It is a link if it has a URL.
type creditPart struct {
	Text string `json:"text"`
	URL  string `json:"url,omitempty"`
}

// inspectArchive checks that the page can draw an archive. It reads a few kilobytes, however large the file is.
func inspectArchive(r io.ReaderAt, size int64) (*archiveInfo, error) {
	start, name, err := readArchiveStart(r, size)
	if err != nil {
		return nil, err
	}
	h, err := parseArchiveHeader(start)
	if err != nil {
		return nil, err
	}
	if err := h.checkComplete(r, uint64(size)); err != nil {
		return nil, err
	}
	if _, err := h.unpack(r, h.Root); err != nil {
		return nil, fmt.Errorf("the directory is damaged (%w): copy the file again", err)
	}
	var meta struct {
		Attribution string
		Layers      []struct{ ID string } `json:"vector_layers"`
	}
	text, err := h.unpack(r, h.Metadata)
	if err == nil {
		err = json.Unmarshal(text, &meta)
	}
	if err != nil {
		return nil, fmt.Errorf("the metadata is damaged (%w): copy the file again", err)
	}
	info := &archiveInfo{File: name, MinZoom: h.MinZoom, MaxZoom: h.MaxZoom, Credit: parseCredit(meta.Attribution)}
	for i, degrees := range h.Bounds {
		info.Bounds[i] = float64(degrees) / 1e7
	}
	if b := h.Bounds; b[0] >= b[2] || b[1] >= b[3] { // not set, or across the antimeridian
		info.Bounds = [4]float64{-180, -85, 180, 85}
	}
	var layers []string
	for _, layer := range meta.Layers {
		layers = append(layers, layer.ID)
	}
	if info.Schema, err = archiveSchema(layers); err != nil {
		return nil, err
	}
	return info, nil
}

// readArchiveStart also returns a file name that is the same for all copies of an archive and differs between archives.
func readArchiveStart(r io.ReaderAt, size int64) (start []byte, name string, err error) {
	start = make([]byte, min(size, archiveStart))
	if _, err := io.ReadFull(io.NewSectionReader(r, 0, size), start); err != nil {
		return nil, "", err
	}
	sum := sha256.Sum256(start)
	return start, fmt.Sprintf("%x-%x.pmtiles", sum[:8], size), nil
}

func parseArchiveHeader(start []byte) (*archiveHeader, error) {
	const convert = `run "pmtiles convert OLD NEW.pmtiles"`
	var h archiveHeader
	_, short := binary.Decode(start, binary.LittleEndian, &h)
	readable := []uint8{archivePlain, archiveGzip}
	switch {
	case bytes.HasPrefix(start, []byte("SQLite format")):
		return nil, errors.New("this looks like MBTiles, not PMTiles: " + convert)
	case bytes.HasPrefix(start, []byte("PM\x02\x00")):
		return nil, errors.New("this is PMTiles version 2, not 3: " + convert)
	case !bytes.HasPrefix(start, []byte("PMTiles")):
		return nil, errors.New("this is not a PMTiles file: docs/map.md tells where to get one")
	case short != nil:
		return nil, errors.New("the file is cut off in its header: copy it again")
	case h.Version != 3:
		return nil, fmt.Errorf("this is PMTiles version %d: only version 3 can be read", h.Version)
	case h.TileType >= 2 && h.TileType <= 5:
		return nil, fmt.Errorf("the file has raster tiles (%s): the map needs vector tiles, see docs/map.md",
			[]string{"PNG", "JPEG", "WebP", "AVIF"}[h.TileType-2])
	case h.TileType != archiveVector:
		return nil, fmt.Errorf("the file has tiles of type %d: the map needs Mapbox Vector Tiles (MVT)", h.TileType)
	case !slices.Contains(readable, h.Compression) || !slices.Contains(readable, h.TileCompression):
		return nil, errors.New("the page cannot unpack the file's compression: make it with gzip, not Brotli or zstd")
	case h.Tiles.Length == 0:
		return nil, errors.New("the file has no tiles: check the box that it was extracted with")
	case h.MinZoom > h.MaxZoom || h.MaxZoom > 26:
		return nil, fmt.Errorf("the header is damaged (zoom %d to %d): copy the file again", h.MinZoom, h.MaxZoom)
	}
	return &h, nil
}

// checkComplete finds a download that did not finish.
func (h *archiveHeader) checkComplete(r io.ReaderAt, size uint64) error {
	for _, s := range []archiveSection{h.Tiles, h.Leaves, h.Metadata, h.Root} {
		if s.Length > 0 && (s.Length > size || s.Offset > size-s.Length) {
			return fmt.Errorf("the file is cut off after %d of %d bytes: copy it again", size, s.Offset+s.Length)
		}
	}
	// Some programs give a file its full size first. No tile ends in this many zeros.
	tail := make([]byte, min(h.Tiles.Length, 64))
	if _, err := r.ReadAt(tail, int64(h.Tiles.Offset+h.Tiles.Length)-int64(len(tail))); err != nil {
		return err
	}
	if slices.Max(tail) == 0 {
		return errors.New("the file is cut off, its last tiles were never written: copy it again")
	}
	return nil
}

func (h *archiveHeader) unpack(file io.ReaderAt, s archiveSection) (_ []byte, err error) {
	var r io.Reader = io.NewSectionReader(file, int64(s.Offset), int64(s.Length))
	if h.Compression == archiveGzip {
		if r, err = gzip.NewReader(r); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(io.LimitReader(r, maxArchiveSection))
}

func archiveSchema(layers []string) (string, error) {
	switch {
	case slices.Contains(layers, "earth") && slices.Contains(layers, "roads"):
		return "protomaps", nil
	case slices.Contains(layers, "transportation"):
		return "openmaptiles", nil
	}
	return "", fmt.Errorf("the file has the layers %q: the map needs the schema of Protomaps (earth, roads, ...) "+
		"or of OpenMapTiles (transportation, ...)", clip(strings.Join(layers, ", ")))
}

// parseCredit keeps the text and the web links of an attribution in HTML. Both schemas are made from OpenStreetMap,
// so a file without an attribution credits that.
func parseCredit(attribution string) []creditPart {
	var parts []creditPart
	link := ""
	for z := html.NewTokenizer(strings.NewReader(strings.TrimSpace(attribution))); z.Next() != html.ErrorToken; {
		switch t := z.Token(); {
		case t.Type == html.TextToken:
			parts = append(parts, creditPart{t.Data, link})
		case t.Data == "a":
			link = ""
			for _, a := range t.Attr {
				if a.Key == "href" && (strings.HasPrefix(a.Val, "https://") || strings.HasPrefix(a.Val, "http://")) {
					link = a.Val
				}
			}
		}
	}
	if len(parts) == 0 {
		return []creditPart{{"© OpenStreetMap", "https://www.openstreetmap.org/copyright"}}
	}
	return parts
}
