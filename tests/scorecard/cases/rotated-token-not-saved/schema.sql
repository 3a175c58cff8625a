CREATE TABLE session (account TEXT PRIMARY KEY, access_token TEXT, refresh_token TEXT, expires_at REAL);
INSERT INTO session VALUES ('ann', 'at_login', 'rt_login', 0);
