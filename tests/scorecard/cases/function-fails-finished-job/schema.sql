CREATE TABLE exports (id text PRIMARY KEY, name text NOT NULL UNIQUE, status int NOT NULL DEFAULT 10, owner text, changed_at timestamptz DEFAULT now());
CREATE FUNCTION end_export(job text, new_status int, token text, checks_owner boolean) RETURNS void LANGUAGE sql AS $$
  UPDATE exports SET status = new_status, changed_at = now() WHERE id = job AND (owner = token AND status = 20 OR NOT checks_owner)
$$;
CREATE FUNCTION list_exports() RETURNS TABLE (id text, name text, status int) STABLE LANGUAGE sql AS $$
  SELECT id, name, status FROM exports ORDER BY name
$$;
