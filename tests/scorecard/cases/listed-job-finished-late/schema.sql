CREATE TABLE jobs (id serial PRIMARY KEY, name text NOT NULL UNIQUE, done boolean NOT NULL DEFAULT false, result text, retry int, lease_until timestamptz);
