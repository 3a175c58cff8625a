CREATE TABLE users (name PRIMARY KEY, credits);
INSERT INTO users VALUES ('ann', 0);
CREATE TABLE handled (payment PRIMARY KEY);
