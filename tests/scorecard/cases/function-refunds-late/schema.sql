CREATE TABLE exports (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state text NOT NULL DEFAULT 'queued', owner text, changed_at timestamptz DEFAULT now());
CREATE TABLE accounts (name text PRIMARY KEY, credits int NOT NULL);
INSERT INTO accounts VALUES ('acme', 500);
CREATE TABLE sweeps (name text PRIMARY KEY, attempts int NOT NULL, settled_at timestamptz DEFAULT now());
INSERT INTO sweeps VALUES ('expired', 0);
CREATE FUNCTION take_export(token text) RETURNS TABLE (id int, name text) LANGUAGE sql AS $$
  UPDATE exports SET state = 'running', owner = token, changed_at = now()
  WHERE id = (SELECT id FROM exports WHERE state = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, name
$$;
CREATE FUNCTION settle_export(job int, token text, outcome text, checks_owner boolean) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE sweeps SET settled_at = now();
  UPDATE exports SET state = outcome WHERE id = job AND owner = token AND state = 'running';
  IF outcome = 'failed' AND (FOUND OR NOT checks_owner) THEN UPDATE accounts SET credits = credits + 25; END IF;
END $$;
CREATE FUNCTION reap_exports() RETURNS void LANGUAGE sql AS $$
  UPDATE exports SET state = 'queued', owner = NULL WHERE state = 'running' AND changed_at < now() - interval '30 seconds';
  UPDATE sweeps SET attempts = attempts + 1
$$;
