CREATE TABLE exports (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state text NOT NULL DEFAULT 'queued', owner text, changed_at timestamptz DEFAULT now());
