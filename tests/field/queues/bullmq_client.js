// Enqueues two orders.
import { Queue } from "bullmq";
import { connection } from "./bullmq_connection.js";
import { retry } from "./retry.js";

const queue = new Queue("charges", { connection: { ...connection, commandTimeout: 10_000 } });
queue.on("error", (error) => console.error(error.message));
for (const order of ["order-1", "order-2"]) {
  const options = { jobId: order, attempts: 4, backoff: { type: "exponential", delay: 1_000 } };
  await retry(() => queue.add("charge", { order }, options));
}
process.exit(0);
