CREATE TABLE items (id int PRIMARY KEY, value text NOT NULL);
