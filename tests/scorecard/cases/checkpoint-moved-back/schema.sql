CREATE TABLE events (position INTEGER PRIMARY KEY, product TEXT UNIQUE);
CREATE TABLE leases (subscription TEXT PRIMARY KEY, holder TEXT, version INTEGER, expires_at REAL);
CREATE TABLE checkpoints (subscription TEXT PRIMARY KEY, position INTEGER);
INSERT INTO leases VALUES ('search', '', 0, 0);
INSERT INTO checkpoints VALUES ('search', 0);
