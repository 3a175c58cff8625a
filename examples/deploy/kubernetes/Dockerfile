# Build from the root of the holdover repository:
#   docker build --file examples/deploy/kubernetes/Dockerfile --tag REGISTRY/holdover-sweep:TAG .
FROM rust:1-bookworm AS build
COPY . /src
WORKDIR /src
RUN cargo install --locked --path cli --features s3 --root /out

FROM debian:bookworm-slim
# Replace these packages and the example with your own system.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates postgresql python3 python3-psycopg2 \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --create-home --uid 1000 holdover
COPY --from=build /out/bin/holdover /usr/local/bin/
COPY --chown=1000 examples/programs/postgres-worker /home/holdover/system
USER 1000
WORKDIR /home/holdover/system
ENTRYPOINT ["holdover"]
