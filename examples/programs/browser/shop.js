// One form, which pays an order. Without a key, a retried charge lands twice.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const FORM = "<form method=post action=/pay><label>Order <input name=order></label><button>Pay</button></form>";

async function charge(order) {
  const headers = process.env.FIXED ? { "Idempotency-Key": `order-${order}` } : {};
  const body = new URLSearchParams({ order, cents: "1200" });
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const options = { method: "POST", headers, body, signal: AbortSignal.timeout(5000) };
    const response = await fetch("http://payments/charges", options).catch(() => undefined);
    if (response?.ok) return true;
  }
  return false;
}

createServer(async (request, response) => {
  response.setHeader("Content-Type", "text/html");
  if (request.method !== "POST") return response.end(FORM);
  const order = new URLSearchParams(await text(request)).get("order");
  if (await charge(order)) return response.end("<h1>Paid</h1>");
  return response.writeHead(502).end("<h1>Try again</h1>");
}).listen(8000);
