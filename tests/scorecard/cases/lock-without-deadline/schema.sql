CREATE TABLE reports (name TEXT PRIMARY KEY, status TEXT, locked_by TEXT, locked_at TEXT, locked_until TEXT);
