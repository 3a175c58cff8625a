import { setTimeout as sleep } from "node:timers/promises";
import { connect, log } from "./boss.js";

const boss = await connect({ superviseIntervalSeconds: 15, monitorIntervalSeconds: 15 });
process.on("SIGTERM", () => boss.stop());

await boss.work("reports", { includeMetadata: true }, async ([job]) => {
  log("started", { job: job.id, attempt: job.retryCount });
  await sleep(3_000);
  return { attempt: job.retryCount };
});
