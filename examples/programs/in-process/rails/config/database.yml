test:
  url: postgres://postgres@db/postgres
