// A stand-in for a search engine. It rejects a write whose optional version is below the stored one.
const http = require("node:http");
const { json } = require("node:stream/consumers");

const documents = new Map();

async function handle(request) {
  const { pathname, searchParams } = new URL(request.url, "http://search");
  if (request.method === "GET") {
    const headlines = [...documents.values()].map(({ headline }) => headline);
    return [200, headlines.filter((headline) => headline.includes(searchParams.get("q")))];
  }
  const document = await json(request);
  const article = pathname.split("/").at(-1);
  const stored = documents.get(article)?.version ?? 0;
  const version = Number(searchParams.get("version") ?? stored + 1);
  if (version < stored) return [409, { version: stored }];
  documents.set(article, { ...document, version });
  console.log(JSON.stringify({ event: "indexed", article, revision: document.revision }));
  return [200, { version }];
}

http
  .createServer(async (request, response) => {
    const [status, body] = await handle(request).catch(() => [400, {}]);
    response.statusCode = status;
    response.end(JSON.stringify(body));
  })
  .listen(9200);
