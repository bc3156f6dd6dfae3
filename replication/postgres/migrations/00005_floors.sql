-- +goose Up
-- When a row was written, all of Shortline's own transactions below its number had ended. Others on the server may
-- still be open. Only the greatest number counts. See replication/postgres/floor.go.
CREATE TABLE shortline.floors (
	below xid8 PRIMARY KEY
);

-- The cluster and table in which the control row was created, or NULL if no node has checked yet. See
-- replication/postgres/origin.go.
ALTER TABLE shortline.control ADD COLUMN origin text;
