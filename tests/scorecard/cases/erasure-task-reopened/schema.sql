CREATE TABLE erasures (account text PRIMARY KEY, status text NOT NULL DEFAULT 'pending', lease_id text, lease_until timestamptz);
CREATE TABLE tasks (object text PRIMARY KEY, account text NOT NULL, status text NOT NULL DEFAULT 'pending', completed_at timestamptz);
