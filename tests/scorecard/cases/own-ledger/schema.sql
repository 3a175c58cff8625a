CREATE TABLE orders (id integer PRIMARY KEY, request text UNIQUE, operation text, item text, booked integer DEFAULT 0);
CREATE TABLE entries (id integer PRIMARY KEY, operation text UNIQUE, item text);
