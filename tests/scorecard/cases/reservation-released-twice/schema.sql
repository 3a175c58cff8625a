CREATE TABLE stock (sku text PRIMARY KEY, on_hand int, reserved int CHECK (reserved BETWEEN 0 AND on_hand));
CREATE TABLE reservations (id text PRIMARY KEY, sku text, quantity int, status text);
INSERT INTO stock VALUES ('mug', 10, 0);
