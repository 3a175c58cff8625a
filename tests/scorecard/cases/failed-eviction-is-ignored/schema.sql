CREATE TABLE templates (name text PRIMARY KEY, text text NOT NULL);
INSERT INTO templates VALUES ('reminder', 'Come to the old office');
