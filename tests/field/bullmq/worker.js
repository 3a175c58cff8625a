import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "bullmq";

const log = (event, job) => console.log(JSON.stringify({ event, job: job.id }));

async function render(job) {
  log("started", job);
  await sleep(job.data.seconds * 1_000);
  log("finished", job);
}

const worker = new Worker("videos", render, { connection: { host: "db" } });
worker.on("error", (error) => console.error(error.message));
process.on("SIGTERM", async () => {
  await worker.close();
  process.exit(0);
});
