CREATE TABLE batches (id int PRIMARY KEY, processed jsonb);
CREATE TABLE images (name text PRIMARY KEY, seconds int, done bool DEFAULT false, until timestamptz DEFAULT now());
INSERT INTO batches VALUES (1, '[]');
