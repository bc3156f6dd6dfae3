-- The roles of the database agent (`shortline db`), with minimal rights. A database that the agent creates has them.
-- For an existing database, run this file once as a superuser, in Shortline's database, after the store's grants.sql:
--
--   psql -d shortline -v ON_ERROR_STOP=1 -f grants.sql
--   psql -d shortline -c '\password shortline_replicator'    (the same as --db-password in every region)
--
-- Neither is a superuser:
--   shortline_agent       commands its own server through the unix socket. Give it no password.
--   shortline_replicator  streams, copies and rewinds from another region's server. Its password gives read access to
--                         all files of that server, because a copy needs them.
--
-- pg_hba.conf must admit the agent's user through the socket as shortline_agent. It must also admit
-- shortline_replicator from the other regions, to the database and to "replication".

DO $$ BEGIN
	CREATE ROLE shortline_agent LOGIN REPLICATION;
EXCEPTION WHEN duplicate_object THEN NULL; END $$;
DO $$ BEGIN
	CREATE ROLE shortline_replicator LOGIN REPLICATION;
EXCEPTION WHEN duplicate_object THEN NULL; END $$;

-- The agent reads settings and statistics, ends sessions that could write past a fence, and makes a checkpoint
-- before a rewind.
GRANT pg_monitor, pg_signal_backend, pg_checkpoint TO shortline_agent;
GRANT EXECUTE ON FUNCTION pg_promote(boolean, integer), pg_reload_conf(), pg_wal_replay_resume() TO shortline_agent;
GRANT ALTER SYSTEM ON PARAMETER primary_conninfo, primary_slot_name, synchronous_standby_names,
	default_transaction_read_only TO shortline_agent;

-- What pg_rewind reads from its source, and the checkpoint that makes the source ready for it.
GRANT pg_checkpoint TO shortline_replicator;
GRANT EXECUTE ON FUNCTION pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean), pg_read_binary_file(text),
	pg_read_binary_file(text, bigint, bigint, boolean) TO shortline_replicator;

-- Both read the epoch and how epochs began. The agent also begins epochs and reads lost writes.
DO $$ BEGIN
	GRANT shortline_reader TO shortline_agent, shortline_replicator;
	GRANT shortline_writer TO shortline_agent;
EXCEPTION WHEN undefined_object THEN NULL; END $$; -- a database without Shortline's tables
