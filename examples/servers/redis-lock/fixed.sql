-- The key refuses a second charge, whichever worker believes that it holds the lock.
CREATE TABLE charges (worker text, order_id integer, PRIMARY KEY (order_id));
