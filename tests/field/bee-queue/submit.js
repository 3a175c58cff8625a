// Saves one job and exits. It is restarted after an error or a timeout.
import { log, open } from "./queue.js";

setTimeout(() => process.exit(1), 10_000);
await open({ isWorker: false }).createJob({ video: "intro" }).setId("intro").retries(100).save();
log("accepted", "intro");
process.exit(0);
