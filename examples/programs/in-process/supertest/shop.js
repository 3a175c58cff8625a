// Charges an order. Without a key, a repeated request charges it again.
import express from "express";
import pg from "pg";

export const db = new pg.Pool({ connectionString: "postgres://postgres@db/postgres" });
db.on("error", console.error);

export const app = express();

app.post("/orders/:number/pay", async (request, response) => {
  const { rows } = await db.query("SELECT id, cents FROM orders WHERE id = $1", [request.params.number]);
  if (rows.length === 0) return response.sendStatus(404);
  const [{ id, cents }] = rows;
  const headers = { "Content-Type": "application/json" };
  if (process.env.FIXED) headers["Idempotency-Key"] = `order-${id}`;
  const body = JSON.stringify({ order: id, cents });
  const charge = await fetch("http://payments/charges", { method: "POST", headers, body });
  if (!charge.ok) return response.sendStatus(502);
  response.json({ charged: cents });
});
