CREATE TABLE pages (
    name text PRIMARY KEY,
    source text NOT NULL,
    version integer NOT NULL DEFAULT 1,
    html text,
    rendered_version integer NOT NULL DEFAULT 0,
    -- The number of claims.
    epoch integer NOT NULL DEFAULT 0,
    leased_until timestamptz NOT NULL DEFAULT '-infinity'
);
