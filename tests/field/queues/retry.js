// The clients' retries, which have no limit.
import { setTimeout as sleep } from "node:timers/promises";

export async function retry(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      console.error(error.message);
      await sleep(1_000);
    }
  }
}
