-- +goose Up
-- The notes of a line (shortline.LineNotes as JSON). Only lines with notes have a row, and plain reports do not touch
-- it. The feed carries notes in a QueueSet, whose rev is 0 if nothing else changed.
CREATE TABLE shortline.lines (
	store text COLLATE "C" PRIMARY KEY,
	body  text NOT NULL
);
ALTER TABLE shortline.changes ADD COLUMN notes text; -- NULL: nothing new
