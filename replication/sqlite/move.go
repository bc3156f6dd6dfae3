package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/shortline/shortline"
	"github.com/shortline/shortline/geo"
	"github.com/shortline/shortline/internal/durable"
	"github.com/shortline/shortline/replication"
)

// Backup writes a consistent copy of a data folder's database to a new file, even while a node uses it. To restore the
// copy, name it shortline.db and put it in an empty folder.
func Backup(dir, file string) (err error) {
	path, err := filepath.Abs(filepath.Join(dir, dbName)) // SQLite's URIs take no relative path
	if err != nil {
		return err
	}
	if _, err := os.Stat(path); err != nil {
		return fmt.Errorf("the folder has no database to back up: %w; what is in PostgreSQL is backed up there", err)
	}
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(fmt.Errorf("%s is there already: name a new file", file), err)
	}
	if _, err := inspect(path); err != nil {
		return err
	}
	part := file + ".part"
	empty, err := os.OpenFile(part, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600) // it holds hashes of keys
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists: wait for the other backup, or delete the file if none is running", part)
	}
	if err != nil {
		return fmt.Errorf("write a backup: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(part)) }()
	if err := empty.Close(); err != nil {
		return err
	}
	conn, err := openConn(path, url.Values{"mode": {"rw"}})
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	w := &writer{conn: conn, stmts: map[string]stmt{}}
	w.add(part)
	if err := errors.Join(w.query("VACUUM INTO ?", w.take(), nil), w.close()); err != nil {
		return fmt.Errorf("copy %s: %w", path, err)
	}
	return rename(part, file)
}

// rename syncs and moves a finished file. After a crash, the file exists under one of the two names.
func rename(from, to string) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(to))
}

// movedName is the database's file name after its data has moved elsewhere.
const movedName = dbName + ".moved"

// Retire closes the store permanently and renames its database within the folder. It returns the new name.
func (s *Store) Retire() (name string, err error) {
	if err := s.Close(); err != nil {
		return "", err
	}
	name = filepath.Join(s.dir, movedName)
	return name, rename(filepath.Join(s.dir, dbName), name)
}

// Holds reports whether a data folder has a database.
func Holds(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, dbName))
	return err == nil
}

// chunk is how many stores Move exports at once.
const chunk = 1000

// Move exports everything that another database needs to take over, as rows that are marked new:
//
//   - stores and tombstones, with their queues, notes and hourly rollups
//   - keys
//   - the answers to requests that may be retried
//
// Nobody else may use the store meanwhile.
func (s *Store) Move(ctx context.Context, each func(*replication.Plan) error) error {
	if err := s.acquire(ctx); err != nil {
		return err
	}
	defer func() { <-s.turn }()
	for after := ""; ; {
		if err := ctx.Err(); err != nil {
			return err
		}
		plan, last, err := s.moveStores(after)
		if err == nil && last != "" {
			err = each(plan)
		}
		if err != nil {
			return s.explain("read stores", err)
		}
		if after = last; last == "" {
			break
		}
	}
	c, keys := commit{w: s.w}, map[shortline.KeyID]bool{}
	err := s.w.query("SELECT id FROM keys", nil, func(row []driver.Value) error {
		keys[shortline.KeyID(fmt.Sprint(row[0]))] = true
		return nil
	})
	if err := errors.Join(err, c.loadKeys(keys)); err != nil {
		return s.explain("read keys", err)
	}
	for _, k := range c.b.Keys {
		k.Stored, k.Dirty = false, true
	}
	if err := each(&c.b); err != nil {
		return err
	}
	return s.moveAnswers(each)
}

func (s *Store) moveAnswers(each func(*replication.Plan) error) error {
	for last := (replication.AnswerID{}); ; {
		c, answers := commit{w: s.w}, map[replication.AnswerID]bool{}
		s.w.add(last.Scope, last.Key, int64(chunk))
		err := s.w.query("SELECT scope, key FROM idempotency WHERE (scope, key) > (?, ?) ORDER BY scope, key LIMIT ?",
			s.w.take(), func(row []driver.Value) error {
				last = replication.AnswerID{Scope: fmt.Sprint(row[0]), Key: fmt.Sprint(row[1])}
				answers[last] = true
				return nil
			})
		if err := errors.Join(err, c.loadAnswers(answers)); err != nil {
			return s.explain("read answers", err)
		}
		if len(answers) == 0 {
			return nil
		}
		for _, a := range c.b.Answers {
			a.Stored, a.Dirty = false, true
		}
		if err := each(&c.b); err != nil {
			return err
		}
	}
}

// moveStores reads one chunk of the stores after an id. If there are none, last is "".
func (s *Store) moveStores(after string) (_ *replication.Plan, last string, err error) {
	c := commit{w: s.w, numbers: map[shortline.StoreID]int64{}}
	ids := map[shortline.StoreID]bool{}
	s.w.add(after, int64(chunk))
	err = s.w.query("SELECT id FROM stores WHERE id > ? ORDER BY id LIMIT ?", s.w.take(),
		func(row []driver.Value) error {
			last = fmt.Sprint(row[0])
			ids[shortline.StoreID(last)] = true
			return nil
		})
	if err != nil || last == "" {
		return nil, "", err
	}
	if err := errors.Join(c.loadStores(ids, true), c.loadNotes(ids)); err != nil {
		return nil, "", err
	}
	for _, r := range c.b.Stores {
		r.Stored, r.Dirty, r.QueueDirty, r.NotesDirty = false, true, true, r.Notes != nil
		if r.Live {
			st, err := shortline.DecodeStored(r.ID, r.Body)
			if err != nil {
				return nil, "", err
			}
			r.Point = geo.Point{Lat: st.Lat, Lng: st.Lng}
		}
	}
	c.b.Rollups = map[replication.RollupID]*replication.Sums{}
	s.w.add(after, last)
	err = s.w.query(
		`SELECT s.id, r.hour, r.samples, r.sum, r.sumsq, r.min, r.max FROM stores s JOIN rollups r ON r.store = s.no
		WHERE s.id > ? AND s.id <= ?`, s.w.take(), func(row []driver.Value) error {
			var hour int64
			var sums replication.Sums
			err := ints(row[1:], &hour, &sums.Samples, &sums.Sum, &sums.SumSq, &sums.Min, &sums.Max)
			c.b.Rollups[replication.RollupID{Store: shortline.StoreID(fmt.Sprint(row[0])), Hour: hourAt(hour)}] = &sums
			return err
		})
	return &c.b, last, err
}
