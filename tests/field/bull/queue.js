import Queue from "bull";

export const log = (event, video) => console.log(JSON.stringify({ event, video }));

export const queue = new Queue("videos", {
  redis: { host: process.env.REDIS_HOST ?? "db", port: process.env.REDIS_PORT, keepAlive: 10_000 },
  // By default, a job fails when it stalls for the second time.
  settings: { maxStalledCount: 100 },
});
queue.on("error", (error) => console.error(error.message));
