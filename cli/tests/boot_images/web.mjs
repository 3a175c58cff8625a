// Puts the state of the process into its responses, and so into the digest.
import { createServer } from "node:http";

createServer((_request, response) => {
  console.log("event=served status=200");
  response.end(`${process.pid} ${process.ppid} ${Math.random()} ${Date.now()}\n`);
}).listen(80);
