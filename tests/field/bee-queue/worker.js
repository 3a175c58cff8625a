import { setTimeout as sleep } from "node:timers/promises";
import { log, open } from "./queue.js";

const queue = open({ isWorker: true });
await queue.ready();
process.on("SIGTERM", () => queue.close(30_000).finally(() => process.exit(0)));

queue.process(async ({ data: { video } }) => {
  log("started", video);
  await sleep(3_000);
  log("rendered", video);
});
queue.checkStalledJobs(5_000);
