// A BullMQ worker that charges orders. With BUG, it marks a job as charged first, so a retry skips the charge.
import { Worker } from "bullmq";
import { connection } from "./bullmq_connection.js";
import { charge } from "./payments.js";

async function handle(job) {
  if (process.env.BUG) {
    if (job.data.charged) return;
    await job.updateData({ ...job.data, charged: true });
  }
  await charge(job.data.order);
}

const worker = new Worker("charges", handle, { connection });
worker.on("error", (error) => console.error(error.message));
worker.on("failed", (job, error) => console.error(`job ${job?.id} failed: ${error.message}`));
process.on("SIGTERM", async () => {
  await worker.close();
  process.exit(0);
});
