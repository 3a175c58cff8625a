CREATE TABLE flags (name text PRIMARY KEY, value text NOT NULL);
CREATE TABLE invalidations (id serial PRIMARY KEY, name text NOT NULL);
INSERT INTO flags VALUES ('search', 'off');
