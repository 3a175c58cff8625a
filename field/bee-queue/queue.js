import Queue from "bee-queue";

export const log = (event, video) => console.log(JSON.stringify({ event, video }));

export function open(settings) {
  const redis = { url: process.env.REDIS_URL ?? "redis://db" };
  const queue = new Queue("videos", { redis, getEvents: false, ...settings });
  queue.on("error", (error) => console.error(error.message));
  return queue;
}
