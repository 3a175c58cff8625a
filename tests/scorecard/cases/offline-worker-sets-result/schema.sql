CREATE TABLE jobs (
  id integer PRIMARY KEY, state text NOT NULL DEFAULT 'scheduled', result text, worker text, seen_at timestamptz
);
