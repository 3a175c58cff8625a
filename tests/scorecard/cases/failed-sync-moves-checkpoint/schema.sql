CREATE TABLE sources (name text PRIMARY KEY, status text NOT NULL DEFAULT 'new', attempted_at timestamptz, succeeded_at timestamptz);
CREATE TABLE documents (source text REFERENCES sources, slug text, title text NOT NULL, PRIMARY KEY (source, slug));
