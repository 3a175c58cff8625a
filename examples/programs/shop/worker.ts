// worker.py in TypeScript, with the same bug.

import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const CLAIM = `
  UPDATE orders SET claimed_until = now() + interval '30 seconds'
  WHERE id = (
    SELECT id FROM orders WHERE NOT paid AND claimed_until < now()
    ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
  )
  RETURNING id, cents
`;

const db = new pg.Client({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 10_000,
  query_timeout: 20_000,
});

async function charge(order: number, cents: number): Promise<void> {
  const response = await fetch("https://api.payments.example/v1/charges", {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ order, amount: cents }),
    signal: AbortSignal.timeout(10_000),
  });
  if (!response.ok) throw new Error(`the charge failed with ${response.status}`);
  await db.query("UPDATE orders SET paid = true WHERE id = $1", [order]);
}

await db.connect();
for (;;) {
  const [claimed] = (await db.query<{ id: number; cents: number }>(CLAIM)).rows;
  await (claimed ? charge(claimed.id, claimed.cents) : sleep(2000));
}
