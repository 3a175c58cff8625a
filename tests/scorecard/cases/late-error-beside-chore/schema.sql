CREATE TABLE exports (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state text NOT NULL DEFAULT 'queued', owner text, claimed_at timestamptz, link text, link_expires bigint);
