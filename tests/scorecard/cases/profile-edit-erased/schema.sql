CREATE TABLE users (name text PRIMARY KEY, profile jsonb NOT NULL, version int NOT NULL);
INSERT INTO users VALUES ('ann', '{"bio": "unset", "city": "unset"}', 1);
