CREATE TABLE checks (id int PRIMARY KEY, state text DEFAULT 'queued', attempt int DEFAULT 0, result text, until timestamptz);
