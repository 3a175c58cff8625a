import Queue from "bee-queue";

export const log = (event, video) => console.log(JSON.stringify({ event, video }));

export function open(settings) {
  // By default, the first keepalive probe is sent after two hours.
  const redis = { url: process.env.REDIS_URL ?? "redis://db", socket_initial_delay: 10_000 };
  const queue = new Queue("videos", { redis, getEvents: false, ...settings });
  queue.on("error", (error) => console.error(error.message));
  return queue;
}
