// Adds one job and exits. It is restarted after an error or a timeout.
import { log, queue } from "./queue.js";

setTimeout(() => process.exit(1), 10_000);
await queue.add({ video: "intro" }, { jobId: "intro", attempts: 100 });
log("accepted", "intro");
process.exit(0);
