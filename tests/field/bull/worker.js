import { setTimeout as sleep } from "node:timers/promises";
import { log, queue } from "./queue.js";

process.on("SIGTERM", () => queue.close().finally(() => process.exit(0)));

await queue.process(async ({ data: { video } }) => {
  log("started", video);
  await sleep(3_000);
  log("rendered", video);
});
