package replication

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/shortline/shortline"
)

// A local snapshot is a file of all rows and keys. A node can start from it while its database is down.
//
// The file begins with a magic text and the version. Blocks follow, each with:
//
//   - its kind (1 byte)
//   - its uncompressed and compressed lengths (4 bytes each, little endian)
//   - lines of JSON, compressed with zstd
//   - a CRC-32C of the whole file up to this point
//
// So a damaged, missing or misplaced block is detected by the next block at the latest. The first block describes the
// file. The last one counts the rows and keys, and a file without it is truncated.
const (
	fileMagic   = "shortline snapshot\n"
	fileVersion = 1

	// blockBytes is the size at which a writer ends a block. maxBlockBytes is the most that a reader accepts. One store
	// in JSON is far smaller.
	blockBytes    = 1 << 20
	maxBlockBytes = 2 << 20
)

const (
	blockInfo byte = 1 + iota
	blockRows
	blockKeys
	blockEnd
)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// SnapshotInfo describes a local snapshot.
type SnapshotInfo struct {
	// Deployment identifies the deployment that the rows belong to.
	Deployment string
	// The file has at least what Token covers, and every commit up to At.
	Token Token
	At    time.Time
	// Known is the newest epoch whose history is known to contain the file's data. LSN is an upper bound of that data.
	Known, LSN uint64
	Rows, Keys int
}

// fileInfo and the types below define the file's JSON. They are separate from the program's types, which may be
// renamed.
type fileInfo struct {
	Deployment string    `json:"deployment"`
	Epoch      uint64    `json:"epoch"`
	XID        uint64    `json:"xid"`
	LSN        uint64    `json:"lsn,omitempty"`
	At         time.Time `json:"at"`
	Known      uint64    `json:"known,omitempty"`
}

type fileRow struct {
	ID       shortline.StoreID `json:"id,omitempty"` // of a tombstone
	Store    *shortline.Store  `json:"store,omitempty"`
	Rev      uint64            `json:"rev"`
	Queue    *fileQueue        `json:"queue,omitempty"`
	QueueRev uint64            `json:"qrev,omitempty"`
	// Notes were added in the second release. Older programs ignore them.
	Notes *shortline.LineNotes `json:"notes,omitempty"`
}

type fileQueue struct {
	Length int    `json:"n"`
	At     int64  `json:"at"` // milliseconds since 1970
	Rev    uint64 `json:"rev"`
	// LearnedS is shortline.Queue.LearnedS.
	LearnedS float64 `json:"s,omitempty"`
}

type fileKey struct {
	shortline.Key
	Hash []byte `json:"hash"`
	Rev  uint64 `json:"rev"`
}

type fileEnd struct {
	Rows int    `json:"rows"`
	Keys int    `json:"keys"`
	LSN  uint64 `json:"lsn,omitempty"`
}

// SaveConfig says how to save a local snapshot. Only Deployment has to be set.
type SaveConfig struct {
	// Deployment identifies the deployment that the rows belong to. A node of another deployment refuses the file.
	Deployment string
	// Lineage works like FeedConfig.Lineage.
	Lineage func() Lineage
	// AsOf returns the time up to which the source has every commit (see Feed.Applied). Nil or the zero time means now.
	AsOf func() time.Time
	// Chunk is how many rows are read at a time (default 1,000). ReadTimeout bounds one read (default 10 s).
	Chunk       int
	ReadTimeout time.Duration
	// Gentle sleeps after each chunk for as long as the read took, so a save uses at most half of one connection.
	Gentle bool
}

// SaveSnapshot writes a local snapshot of the source to path. It replaces the old file only when the new one is
// complete and on disk. It needs memory for only one or two chunks. Calls for the same path must not overlap.
func SaveSnapshot(ctx context.Context, source Source, path string, cfg SaveConfig) (SnapshotInfo, error) {
	cfg.Chunk = cmp.Or(cfg.Chunk, 1000)
	cfg.ReadTimeout = cmp.Or(cfg.ReadTimeout, 10*time.Second)
	var info SnapshotInfo
	var asOf time.Time
	if cfg.AsOf != nil {
		asOf = cfg.AsOf()
	}
	err := replaceFile(path, func(w io.Writer) error {
		s, err := beginScan(ctx, scanConfig{
			source: source, chunk: cfg.Chunk, timeout: cfg.ReadTimeout, lineage: cfg.Lineage, gentle: cfg.Gentle,
		})
		if err != nil {
			return err
		}
		if !asOf.IsZero() {
			s.at = asOf
		}
		info, err = saveScan(ctx, w, s, cfg.Deployment)
		return err
	})
	if err != nil {
		return SnapshotInfo{}, fmt.Errorf("save the local snapshot: %w", err)
	}
	return info, nil
}

func saveScan(ctx context.Context, to io.Writer, s *scan, deployment string) (SnapshotInfo, error) {
	info := SnapshotInfo{
		Deployment: deployment, At: s.at, Known: s.history.known,
		Token: Token{Epoch: s.start.Epoch, XID: s.start.Horizon - 1, LSN: s.start.LSN},
	}
	w, err := newBlockWriter(to)
	if err != nil {
		return info, err
	}
	defer w.close()
	t := info.Token
	err = w.add(blockInfo,
		fileInfo{Deployment: deployment, Epoch: t.Epoch, XID: t.XID, LSN: t.LSN, At: info.At.UTC(), Known: info.Known})
	if err != nil {
		return info, err
	}
	err = s.read(ctx,
		func(rows []Row) error {
			for i := range rows {
				if err := w.add(blockRows, toFileRow(&rows[i])); err != nil {
					return fmt.Errorf("store %s: %w", rows[i].Store.ID, err)
				}
			}
			return nil
		},
		func(keys []shortline.Key) error {
			for _, k := range keys {
				if err := w.add(blockKeys, fileKey{Key: k, Hash: k.Hash[:], Rev: k.Rev}); err != nil {
					return fmt.Errorf("key %s: %w", k.ID, err)
				}
			}
			return nil
		},
		func() {})
	if err != nil {
		return info, err
	}
	info.Rows, info.Keys, info.LSN = s.rows, s.keys, s.history.lsn
	if err := w.add(blockEnd, fileEnd{Rows: info.Rows, Keys: info.Keys, LSN: info.LSN}); err != nil {
		return info, err
	}
	return info, w.flush()
}

func toFileRow(row *Row) fileRow {
	out := fileRow{Rev: row.Rev, QueueRev: row.QueueRev, Notes: row.Notes}
	if row.Deleted {
		out.ID = row.Store.ID
		return out
	}
	out.Store = &row.Store
	if q := row.Queue; q != nil {
		out.Queue = &fileQueue{Length: q.Length, At: q.UpdatedAt.UnixMilli(), Rev: q.Rev, LearnedS: q.LearnedS}
	}
	return out
}

// blockWriter gathers lines into blocks.
type blockWriter struct {
	to     *bufio.Writer
	pack   *zstd.Encoder
	crc    uint32
	kind   byte
	block  []byte
	packed []byte
}

func newBlockWriter(to io.Writer) (*blockWriter, error) {
	pack, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(blockBytes),
		zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, fmt.Errorf("set up compression: %w", err)
	}
	w := &blockWriter{to: bufio.NewWriterSize(to, 64<<10), pack: pack}
	return w, w.write(append([]byte(fileMagic), fileVersion))
}

func (w *blockWriter) close() { _ = w.pack.Close() } // it only frees memory: EncodeAll leaves nothing behind

// write writes b and updates the running checksum.
func (w *blockWriter) write(b []byte) error {
	w.crc = crc32.Update(w.crc, crcTable, b)
	_, err := w.to.Write(b)
	return err
}

// add appends a line. It starts a new block first if the kind changes or the block is full.
func (w *blockWriter) add(kind byte, line any) error {
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	if kind != w.kind || len(w.block)+len(text)+1 > blockBytes {
		if err := w.endBlock(); err != nil {
			return err
		}
		w.kind = kind
	}
	w.block = append(append(w.block, text...), '\n')
	return nil
}

func (w *blockWriter) endBlock() error {
	if len(w.block) == 0 {
		return nil
	}
	if len(w.block) > maxBlockBytes {
		return fmt.Errorf("a line of %d bytes does not fit into a local snapshot", len(w.block))
	}
	w.packed = w.pack.EncodeAll(w.block, w.packed[:0])
	head := binary.LittleEndian.AppendUint32([]byte{w.kind}, uint32(len(w.block)))
	head = binary.LittleEndian.AppendUint32(head, uint32(len(w.packed)))
	if err := errors.Join(w.write(head), w.write(w.packed)); err != nil {
		return err
	}
	w.block = w.block[:0]
	return w.write(binary.LittleEndian.AppendUint32(nil, w.crc))
}

func (w *blockWriter) flush() error {
	if err := w.endBlock(); err != nil {
		return err
	}
	return w.to.Flush()
}

// replaceFile atomically replaces path with what fill writes, even if the power fails. Only the owner can read the
// file, because it holds hashes of API keys.
func replaceFile(path string, fill func(io.Writer) error) (err error) {
	temp := path + ".new" // a fixed name, so the next save overwrites what a crash left behind
	file, err := os.OpenFile(temp, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(temp))
		}
	}()
	if err := fill(file); err != nil {
		return errors.Join(err, file.Close())
	}
	if err := errors.Join(file.Sync(), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp, path); err != nil {
		return err
	}
	return syncFolder(filepath.Dir(path))
}

// syncFolder makes the new name durable.
func syncFolder(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
