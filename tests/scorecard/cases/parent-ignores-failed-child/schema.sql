CREATE TABLE parents (name TEXT PRIMARY KEY, state TEXT NOT NULL);
CREATE TABLE children (expense TEXT PRIMARY KEY, parent TEXT, state TEXT DEFAULT 'queued', attempts INTEGER DEFAULT 0, refusals INTEGER DEFAULT 0);
