CREATE TABLE orders (item text, cents int);
CREATE USER auditor SUPERUSER PASSWORD 'made-up';
