CREATE TABLE parcels (id serial PRIMARY KEY, code text NOT NULL UNIQUE, status text NOT NULL DEFAULT 'new', locked_by text, locked_at timestamptz);
