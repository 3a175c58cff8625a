CREATE TABLE readings (period TEXT PRIMARY KEY, degrees INTEGER);
