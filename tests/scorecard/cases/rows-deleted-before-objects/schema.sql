CREATE TABLE files (name text PRIMARY KEY);
CREATE TABLE removals (name text PRIMARY KEY);
INSERT INTO files VALUES ('avatar'), ('passport'), ('resume');
