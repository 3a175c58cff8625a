// The job as a worker of BullMQ, with a relay that enqueues the open orders.
import { Queue, Worker } from "bullmq";
import Redis from "ioredis";

const connection = { host: "db" };
const store = new Redis({ ...connection, commandTimeout: 10_000 });
const queue = new Queue("orders", { connection });
const complete = ({ data }) => store.multi().hset(`order:${data.order}`, "state", "done").srem("open", data.order).exec();
const worker = new Worker("orders", complete, { connection });
for (const source of [store, queue, worker]) source.on("error", (error) => console.error(error.message));

async function relay() {
  for (const order of await store.smembers("open")) await queue.add("complete", { order }, { attempts: 3 });
}

setInterval(() => relay().catch((error) => console.error(error.message)), 5_000);
