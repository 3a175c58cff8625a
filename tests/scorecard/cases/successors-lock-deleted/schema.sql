CREATE TABLE documents (name text PRIMARY KEY, days_left int NOT NULL);
CREATE TABLE notices (id serial PRIMARY KEY, document text NOT NULL, text text NOT NULL);
