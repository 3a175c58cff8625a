CREATE TABLE posts (slug TEXT PRIMARY KEY, hidden INTEGER, publish_at REAL);
