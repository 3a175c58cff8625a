// Connects to pg-boss.
import { PgBoss } from "pg-boss";

export async function connect(options) {
  const boss = new PgBoss({
    connectionString: "postgres://postgres@db/postgres",
    query_timeout: 10_000,
    schedule: false,
    ...options,
  });
  boss.on("error", (error) => console.error(error.message));
  await boss.start();
  await boss.createQueue("charges", { expireInSeconds: 30, retryLimit: 3, retryDelay: 1, retryBackoff: true });
  return boss;
}
