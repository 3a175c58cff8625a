CREATE DATABASE storage;
CREATE TABLE storage.files (name varchar(64) PRIMARY KEY, total int NOT NULL, received int NOT NULL DEFAULT 0, checksum char(64));
