// Applies the jobs of each rule in order, under a lease of 15 seconds.
//
// With `--epoch`, a write carries the lease's epoch. With `--fence`, the worker also installs that epoch first.

import { setTimeout as sleep } from "node:timers/promises";
import { database } from "./database.js";

interface Job {
  id: string;
  rule: string;
  upstream: string;
  epoch: number;
}

const installsFence = process.argv.includes("--fence");
const sendsEpoch = installsFence || process.argv.includes("--epoch");

const CLAIM = `
  UPDATE jobs
  SET attempts = attempts + 1, epoch = nextval('epochs'), lease_until = now() + interval '15 seconds'
  WHERE id = (
    SELECT id FROM jobs AS own
    WHERE status = 'queued' AND lease_until < now() AND NOT EXISTS (
      SELECT FROM jobs WHERE rule = own.rule AND status = 'queued' AND position < own.position
    )
    ORDER BY position LIMIT 1 FOR UPDATE SKIP LOCKED
  )
  RETURNING id, rule, upstream, epoch`;

async function request(method: string, path: string, body?: object) {
  const response = await fetch(`https://api.routing.example/v1/${path}`, {
    method,
    headers: { "Content-Type": "application/json" },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(3000),
  });
  const text = await response.text();
  if (method === "GET" && response.status === 404) return {};
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status}`);
  return JSON.parse(text);
}

async function apply({ id, rule, upstream, epoch }: Job) {
  const name = encodeURIComponent(rule);
  if (installsFence) await request("PUT", `fences/${name}`, { epoch });
  const current = await request("GET", `rules/${name}`);
  if (current.upstream !== upstream) {
    // The bug: the lease may expire between this check and the write.
    const lease = await database.query(
      "SELECT FROM jobs WHERE id = $1 AND epoch = $2 AND lease_until > now()",
      [id, epoch],
    );
    if (lease.rowCount === 0) return;
    await request("PUT", `rules/${name}`, sendsEpoch ? { upstream, epoch } : { upstream });
  }
  await database.query("UPDATE jobs SET status = 'done' WHERE id = $1 AND epoch = $2", [id, epoch]);
}

async function main() {
  for (;;) {
    try {
      const { rows } = await database.query<Job>(CLAIM);
      if (rows[0]) {
        await apply(rows[0]);
        continue;
      }
    } catch (error) {
      console.error(`will retry: ${error}`);
    }
    await sleep(2000);
  }
}

void main();
