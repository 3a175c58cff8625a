CREATE TABLE runners (name TEXT PRIMARY KEY, status TEXT DEFAULT 'pending', server_id TEXT, retry_at REAL DEFAULT 0);
