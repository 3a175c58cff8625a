CREATE TABLE exports (id serial PRIMARY KEY, name text NOT NULL UNIQUE, state int NOT NULL DEFAULT 10, owner text, changed_at timestamptz DEFAULT now());
CREATE TABLE job_log (id serial PRIMARY KEY, job int, message text);
