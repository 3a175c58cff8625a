// Serves Better Auth on the address and port in the arguments.
import { createServer } from "node:http";

import { betterAuth } from "better-auth";
import { toNodeHandler } from "better-auth/node";

import { options } from "./auth.js";

const handle = toNodeHandler(betterAuth(options));
createServer((request, response) => {
  if (request.url === "/") return response.end("Home");
  handle(request, response).catch((error) => {
    console.error(error);
    response.writeHead(500).end();
  });
}).listen(Number(process.argv[3]), process.argv[2]);
