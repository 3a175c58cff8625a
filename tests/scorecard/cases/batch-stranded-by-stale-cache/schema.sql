CREATE DATABASE IF NOT EXISTS app;
USE app;
CREATE TABLE batches (name varchar(40) PRIMARY KEY, titles text NOT NULL, listed bool DEFAULT false, scheduled bool DEFAULT false, status varchar(20) DEFAULT 'processing');
CREATE TABLE children (batch varchar(40), title varchar(40), status varchar(20) DEFAULT 'pending', reported bool DEFAULT false, PRIMARY KEY (batch, title));
CREATE TABLE concerts (title varchar(40) PRIMARY KEY);
