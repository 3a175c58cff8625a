CREATE TABLE book (id integer PRIMARY KEY, edition integer NOT NULL);
