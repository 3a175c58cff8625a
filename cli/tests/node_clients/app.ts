// Sends a request from each line that ends with its label, and then fails so that there is a report.
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { Redis } from "ioredis";
import pg from "pg";
import Stripe from "stripe";

interface Order {
  id: number;
}

const order: Order = { id: 7 };
const table = (name: string) => pgTable(name, { id: integer() });
const pool = new pg.Pool({ connectionString: "postgres://postgres@db/postgres", max: 1 });
const db = drizzle(pool);

async function waitsForConnection() {
  const client = await pool.connect();
  const waiting = pool.query("INSERT INTO waiting VALUES (7)"); // INSERT waiting
  await Promise.all([
    client.query("INSERT INTO first VALUES (7)"), // INSERT first
    client.query("INSERT INTO queued VALUES ($1)", [7]), // INSERT queued
  ]);
  client.release();
  await waiting;
}

async function returnsQuery() {
  return db.insert(table("returned")).values(order);
}

async function usesOrm() {
  await db.insert(table("awaited")).values(order); // INSERT awaited
  await returnsQuery(); // INSERT returned
  await db.transaction(async (inside) => { // COMMIT
    await inside.insert(table("inside")).values(order); // INSERT inside
  });
}

async function usesRedis() {
  const redis = new Redis("redis://queue");
  await redis.lpush("jobs", order.id); // LPUSH
  await redis.incr("count"); // INCR
}

async function usesApis() {
  const stripe = new Stripe("sk_test_dummy");
  await stripe.customers.create({ name: "Buyer" }); // POST /v1/customers
  await stripe.paymentIntents.create({ amount: 100, currency: "usd" }); // POST /v1/payment_intents
  await Promise.all([
    fetch("https://api.example/mails", { method: "POST", body: "7" }), // POST /mails
    fetch("https://api.example/texts", { method: "POST", body: "7" }), // POST /texts
  ]);
}

await waitsForConnection();
await usesOrm();
await usesRedis();
await usesApis();
process.exit(1);
