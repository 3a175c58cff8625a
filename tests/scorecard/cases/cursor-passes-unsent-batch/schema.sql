CREATE TABLE documents (name text PRIMARY KEY, pages int NOT NULL);
CREATE TABLE outbox (id bigserial PRIMARY KEY, txn_id bigint NOT NULL DEFAULT txid_current(), document text NOT NULL);
CREATE TABLE subscriptions (name text PRIMARY KEY, cursor_id bigint NOT NULL);
INSERT INTO subscriptions VALUES ('search', 0);
