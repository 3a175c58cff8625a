CREATE DATABASE IF NOT EXISTS app;
USE app;
CREATE TABLE ads (title varchar(40) PRIMARY KEY, owner varchar(80) NOT NULL, days_left int NOT NULL, reminder varchar(20) DEFAULT 'pending', started_at datetime(6));
