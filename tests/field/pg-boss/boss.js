import { PgBoss } from "pg-boss";

export const log = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

export async function connect(options) {
  const boss = new PgBoss({
    connectionString: "postgres://postgres@db/postgres",
    keepAlive: true,
    keepAliveInitialDelayMillis: 30_000,
    schedule: false,
    ...options,
  });
  boss.on("error", (error) => console.error(error.message));
  await boss.start();
  await boss.createQueue("reports", { expireInSeconds: 30, retryLimit: 10 });
  return boss;
}
