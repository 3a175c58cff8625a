// Enqueues two orders.
import { connect } from "./pg_boss.js";
import { retry } from "./retry.js";

const boss = await retry(() => connect({ supervise: false }));
for (const order of ["order-1", "order-2"]) await retry(() => boss.send("charges", { order }));
process.exit(0);
