openapi: 3.0.3
info: { title: Post, version: "1" }
paths:
  /parcels:
    post:
      responses:
        "201":
          description: A parcel
          content:
            application/json:
              schema:
                type: object
                properties:
                  carrier: { type: string, example: pigeon }
                  grams: { type: integer }
