CREATE TABLE shutdowns (run TEXT PRIMARY KEY, at_ms INTEGER, tokens INTEGER);
CREATE TABLE usage (dedup_key TEXT PRIMARY KEY, tokens INTEGER);
