CREATE TABLE outbox (name text PRIMARY KEY, answer text NOT NULL, status text NOT NULL DEFAULT 'pending', attempts int NOT NULL DEFAULT 0, token text, claimed_at timestamptz, settled_at timestamptz);
