CREATE TABLE stock (n int); CREATE TABLE seats (n int); CREATE TABLE jobs (n int); CREATE TABLE orders (n int);
