CREATE TABLE jobs (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state int, result text, attempt int NOT NULL DEFAULT 0, lease_until timestamptz);
