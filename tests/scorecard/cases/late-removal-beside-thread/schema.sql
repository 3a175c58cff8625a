CREATE TABLE exports (
    id serial PRIMARY KEY,
    name text NOT NULL UNIQUE,
    state text NOT NULL DEFAULT 'queued',
    attempt int NOT NULL DEFAULT 0,
    claimed_at timestamptz
);
