name: wiki

x-app: &app
  build: app
  image: wiki-app
  environment:
    DATABASE_URL: postgres://postgres@db/postgres
  depends_on:
    db:
      condition: service_healthy
  restart: always

services:
  api:
    <<: *app
    command: python3 api.py
    ports:
      - 127.0.0.1:8000:8000

  worker:
    <<: *app
    command: python3 worker.py
    deploy:
      replicas: 2

  db:
    image: postgres:15
    environment:
      POSTGRES_HOST_AUTH_METHOD: trust
    volumes:
      - data:/var/lib/postgresql/data
      - ./db:/docker-entrypoint-initdb.d:ro
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1]
      interval: 2s
    restart: always

volumes:
  data:
