CREATE TABLE counter (number integer NOT NULL, fence bigint NOT NULL);
INSERT INTO counter VALUES (0, 0);
