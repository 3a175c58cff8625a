CREATE TABLE machines (id uuid PRIMARY KEY, address text NOT NULL);
CREATE TABLE logins (machine uuid PRIMARY KEY REFERENCES machines, username text NOT NULL);
