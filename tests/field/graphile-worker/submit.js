// Adds two jobs to a serial queue and exits. It is restarted after an error.
import { makeWorkerUtils } from "graphile-worker";

const connectionString = process.env.DATABASE_URL ?? "postgres://postgres@db/postgres";
const utilities = await makeWorkerUtils({ connectionString });
for (const video of ["intro", "outro"]) {
  await utilities.addJob("render", { video }, { queueName: "videos" });
  console.log(JSON.stringify({ event: "accepted", video }));
}
await utilities.release();
