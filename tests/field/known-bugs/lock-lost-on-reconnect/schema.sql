CREATE TABLE settings (name text PRIMARY KEY, value text);
CREATE TABLE accounts (id int PRIMARY KEY, amount int);
CREATE TABLE payouts (account int PRIMARY KEY, is_paid bool NOT NULL DEFAULT false);
INSERT INTO settings VALUES ('currency', 'eur');
INSERT INTO accounts VALUES (1, 1200);
INSERT INTO payouts VALUES (1);
