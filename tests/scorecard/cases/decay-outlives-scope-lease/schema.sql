CREATE TABLE scopes (name text PRIMARY KEY, owner text, expires_at timestamptz);
CREATE TABLE memories (topic text PRIMARY KEY, scope text NOT NULL, weight int NOT NULL, decayed boolean NOT NULL DEFAULT false);
INSERT INTO scopes (name) VALUES ('ann');
