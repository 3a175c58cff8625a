-- The key makes a worker's retries harmless. Only the lock keeps a second worker out.
CREATE TABLE charges (worker text, order_id integer, PRIMARY KEY (worker, order_id));
