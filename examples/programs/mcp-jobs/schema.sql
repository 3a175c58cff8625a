CREATE TABLE jobs (
    id text PRIMARY KEY,
    position bigserial,
    rule text NOT NULL,
    upstream text NOT NULL,
    status text NOT NULL DEFAULT 'queued',
    attempts integer NOT NULL DEFAULT 0,
    epoch integer,
    lease_until timestamptz NOT NULL DEFAULT '-infinity'
);

CREATE SEQUENCE epochs AS integer;
