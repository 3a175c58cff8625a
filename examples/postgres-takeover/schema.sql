-- The queue, its leases and the ledger of operation ids are one table.
CREATE TABLE changes (
    id bigserial PRIMARY KEY,
    operation_id text NOT NULL UNIQUE,
    account text NOT NULL,
    cents bigint NOT NULL,
    state text NOT NULL DEFAULT 'queued',
    attempt bigint NOT NULL DEFAULT 0,
    leased_until timestamptz
);

CREATE TABLE limits (
    account text PRIMARY KEY,
    cents bigint NOT NULL
);

INSERT INTO limits VALUES ('acme', 100);
