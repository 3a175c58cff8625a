CREATE TABLE jobs (id serial PRIMARY KEY, name text NOT NULL UNIQUE, claimed int NOT NULL DEFAULT 0, result text, token text, lease_until timestamptz);
