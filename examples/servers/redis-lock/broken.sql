-- The id makes a worker's retries harmless. Only the lock keeps a second worker out.
CREATE TABLE charges (id uuid PRIMARY KEY, order_id integer NOT NULL);
