CREATE TABLE waiting (id integer);
CREATE TABLE first (id integer);
CREATE TABLE queued (id integer);
CREATE TABLE awaited (id integer);
CREATE TABLE returned (id integer);
CREATE TABLE inside (id integer);
