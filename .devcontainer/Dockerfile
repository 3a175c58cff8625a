# The `holdover` command with Python, Node, PostgreSQL and Redis, for the machine's own architecture.
FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo install --locked --path cli --root /usr/local

FROM node:26-trixie
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates git postgresql python3-venv redis-server \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --create-home --shell /bin/bash developer
COPY --from=build /usr/local/bin/holdover /usr/local/bin/
USER developer
