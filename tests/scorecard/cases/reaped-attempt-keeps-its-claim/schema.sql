CREATE TABLE runs (id int PRIMARY KEY, topic text NOT NULL, status text DEFAULT 'pending', step int DEFAULT 0, claimed_by text, lease_until timestamptz);
CREATE TABLE messages (id serial PRIMARY KEY, run int REFERENCES runs, text text NOT NULL);
