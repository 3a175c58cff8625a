import { setTimeout as sleep } from "node:timers/promises";
import { connect, log } from "./boss.js";

let boss, id, job;
while (job?.state !== "completed") {
  try {
    boss ??= await connect({ supervise: false });
    id ??= await boss.send("reports", {});
    job = await boss.getJobById("reports", id);
  } catch (error) {
    console.error(error.message);
  }
  await sleep(2_000);
}
const stale = job.output.attempt !== job.retryCount;
log("completed", { job: id, attempt: job.retryCount, output: job.output, stale });
process.exit(0);
