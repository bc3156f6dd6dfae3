package control

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// logStore keeps raft's log, and the few values that a voter must not forget, in one bbolt file. It uses the format of
// github.com/hashicorp/raft-boltdb, so each can open the other's files. Every write is on disk when it returns.
type logStore struct{ db *bbolt.DB }

var (
	bucketLogs = []byte("logs") // raft.Log in MessagePack, by index (eight bytes, big-endian)
	bucketConf = []byte("conf")
)

// errNoValue means that a value was never set. Raft recognises it by its text.
var errNoValue = errors.New("not found")

// openLogStore opens or creates the file. If another process has it open, it returns bbolt's ErrTimeout after two
// seconds.
func openLogStore(dir string) (*logStore, error) {
	db, err := bbolt.Open(filepath.Join(dir, raftFile), 0o600,
		&bbolt.Options{Timeout: 2 * time.Second, FreelistType: bbolt.FreelistMapType})
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, logs := tx.CreateBucketIfNotExists(bucketLogs)
		_, conf := tx.CreateBucketIfNotExists(bucketConf)
		return errors.Join(logs, conf)
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &logStore{db}, nil
}

func (s *logStore) Close() error { return s.db.Close() }

// FirstIndex returns 0 for an empty log. It and the following methods implement raft.LogStore.
func (s *logStore) FirstIndex() (uint64, error) { return s.end((*bbolt.Cursor).First) }

func (s *logStore) LastIndex() (uint64, error) { return s.end((*bbolt.Cursor).Last) }

func (s *logStore) end(of func(*bbolt.Cursor) (key, value []byte)) (index uint64, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if key, _ := of(tx.Bucket(bucketLogs).Cursor()); key != nil {
			index = binary.BigEndian.Uint64(key)
		}
		return nil
	})
	return index, err
}

func (s *logStore) GetLog(index uint64, log *raft.Log) error {
	return s.db.View(func(tx *bbolt.Tx) error {
		value := tx.Bucket(bucketLogs).Get(key(index))
		if value == nil {
			return raft.ErrLogNotFound
		}
		if err := codec.NewDecoderBytes(value, new(codec.MsgpackHandle)).Decode(log); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", index, err)
		}
		return nil
	})
}

func (s *logStore) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

func (s *logStore) StoreLogs(logs []*raft.Log) error {
	form := new(codec.MsgpackHandle)
	form.TimeNotBuiltin = true // the time format that all versions of the library have written
	return s.db.Update(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(bucketLogs)
		for _, log := range logs {
			var value []byte
			if err := codec.NewEncoderBytes(&value, form).Encode(log); err != nil {
				return fmt.Errorf("write entry %d of the log: %w", log.Index, err)
			}
			if err := bucket.Put(key(log.Index), value); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRange deletes the entries from first to last, inclusive.
func (s *logStore) DeleteRange(first, last uint64) error {
	return s.db.Update(func(tx *bbolt.Tx) error {
		cursor := tx.Bucket(bucketLogs).Cursor()
		for k, _ := cursor.Seek(key(first)); k != nil && binary.BigEndian.Uint64(k) <= last; k, _ = cursor.Next() {
			if err := cursor.Delete(); err != nil {
				return err
			}
		}
		return nil
	})
}

// Set and the following methods implement raft.StableStore.
func (s *logStore) Set(name, value []byte) error {
	return s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketConf).Put(name, value) })
}

func (s *logStore) Get(name []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		found := tx.Bucket(bucketConf).Get(name)
		if found == nil {
			return errNoValue
		}
		value = append([]byte{}, found...) // found is valid only inside the transaction
		return nil
	})
	return value, err
}

func (s *logStore) SetUint64(name []byte, value uint64) error { return s.Set(name, key(value)) }

func (s *logStore) GetUint64(name []byte) (uint64, error) {
	value, err := s.Get(name)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%s has %d bytes and not 8", name, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

// key encodes a number so that the bytes sort like the numbers.
func key(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
