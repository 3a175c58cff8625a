import { execSync } from "node:child_process";

// Without one in PATH, Playwright uses the browser that it has installed.
const installed = execSync("command -v chromium-headless-shell || command -v chromium || true").toString().trim();

export default {
  workers: 1,
  reporter: "line",
  use: { baseURL: process.env.SERVER_URL, launchOptions: { executablePath: installed || undefined } },
};
