// A pg-boss worker that charges orders. With BUG, it does not wait for the charge, so the job completes first.
import { charge } from "./payments.js";
import { connect } from "./pg_boss.js";

const boss = await connect({});
process.on("SIGTERM", () => boss.stop());

await boss.work("charges", async ([job]) => {
  const charging = charge(job.data.order);
  if (process.env.BUG) charging.catch((error) => console.error(error.message));
  else await charging;
});
