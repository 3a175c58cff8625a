CREATE TABLE orders (id PRIMARY KEY, state);
CREATE TABLE intents (order_id PRIMARY KEY REFERENCES orders (id));
CREATE TABLE receipts (order_id PRIMARY KEY REFERENCES orders (id));
