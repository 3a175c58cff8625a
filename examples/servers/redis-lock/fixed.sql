-- The table refuses a second charge, whichever worker believes that it holds the lock.
CREATE TABLE charges (id uuid PRIMARY KEY, order_id integer NOT NULL UNIQUE);
