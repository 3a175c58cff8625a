// An MCP adapter whose tool only queues a job.

import { createServer } from "node:http";
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js";
import { z } from "zod";
import { database } from "./database.js";

function result(value: unknown) {
  return { content: [{ type: "text" as const, text: JSON.stringify(value) }] };
}

function routingServer() {
  const server = new McpServer({ name: "routing", version: "1" });
  const inputSchema = { rule: z.string(), upstream: z.string(), idempotencyKey: z.string() };
  server.registerTool("set_route", { inputSchema }, async ({ rule, upstream, idempotencyKey }) => {
    await database.query(
      "INSERT INTO jobs (id, rule, upstream) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
      [idempotencyKey, rule, upstream],
    );
    return result({ jobId: idempotencyKey, rule, upstream });
  });
  const reader = { inputSchema: { jobId: z.string() }, annotations: { readOnlyHint: true } };
  server.registerTool("get_job", reader, async ({ jobId }) => {
    const { rows } = await database.query(
      "SELECT rule, upstream, status, attempts FROM jobs WHERE id = $1",
      [jobId],
    );
    return result(rows[0] ?? { error: "no such job" });
  });
  return server;
}

// Without sessions, each request gets its own server and transport.
createServer((request, response) => {
  const server = routingServer();
  const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: undefined });
  response.on("close", () => void server.close());
  server
    .connect(transport)
    .then(() => transport.handleRequest(request, response))
    .catch(() => response.destroy());
}).listen(8000, "0.0.0.0");
