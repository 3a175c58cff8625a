services:
  web:
    image: shop:1
    command: ["serve", "--threads"]
    entrypoint: launch --fast
    environment:
      REGION: south
