CREATE TABLE exports (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state text NOT NULL DEFAULT 'queued', owner text, changed_at timestamptz DEFAULT now());
CREATE TABLE job_log (id serial PRIMARY KEY, job int, message text);
CREATE FUNCTION move_export(new_state text, token text, job int, old_state text, checks_owner boolean) RETURNS SETOF int LANGUAGE sql AS $$
  UPDATE exports SET state = new_state, owner = token, changed_at = now()
  WHERE id = job AND state = old_state AND (state = 'queued' OR owner = token OR NOT checks_owner) RETURNING id
$$;
