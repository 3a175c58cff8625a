import { setTimeout as sleep } from "node:timers/promises";
import { run } from "graphile-worker";

async function render({ video }, { job }) {
  const log = (event) => console.log(JSON.stringify({ event, video, job: job.id }));
  log("started");
  await sleep(3_000);
  log("rendered");
}

const connectionString = process.env.DATABASE_URL ?? "postgres://postgres@db/postgres";
const runner = await run({ connectionString, taskList: { render } });
await runner.promise;
