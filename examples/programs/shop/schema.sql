CREATE TABLE orders (
    id integer PRIMARY KEY,
    cents integer NOT NULL,
    paid boolean NOT NULL DEFAULT false,
    claimed_until timestamptz NOT NULL DEFAULT '-infinity'
);
