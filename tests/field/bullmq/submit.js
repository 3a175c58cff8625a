import { setTimeout as sleep } from "node:timers/promises";
import { Queue } from "bullmq";

const queue = new Queue("videos", { connection: { host: "db" } });
const job = await queue.add("render", { seconds: 70 });
while (!["completed", "failed"].includes(await job.getState())) await sleep(5_000);
await queue.close();
