// An ordinary test, which knows nothing about holdover.
import { after, test } from "node:test";
import request from "supertest";
import { app, db } from "./shop.js";

after(() => db.end());

test("an order is charged", async () => {
  await db.query("INSERT INTO orders VALUES (7, 1200)");
  await request(app).post("/orders/7/pay").expect(200, { charged: 1200 });
});
