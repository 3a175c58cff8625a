// The client of the search engine.
const http = require("node:http");
const { json } = require("node:stream/consumers");

function call(method, path, body) {
  return new Promise((resolve, reject) => {
    const request = http.request(process.env.SEARCH_URL + path, { method, timeout: 10_000 }, (response) => {
      // A conflict means that the engine already has a later version.
      if ([200, 409].includes(response.statusCode)) return resolve(json(response));
      response.resume();
      reject(new Error(`the search engine responded with ${response.statusCode}`));
    });
    request.on("timeout", () => request.destroy(new Error("the search engine timed out")));
    request.on("error", reject).end(JSON.stringify(body));
  });
}

exports.find = (text) => call("GET", `/articles/_search?q=${encodeURIComponent(text)}`);

exports.index = (id, document) => {
  // The bug: without a version, the write of a worker that has lost its job replaces a later one.
  const query = process.env.FIXED ? `?version=${document.revision}` : "";
  return call("PUT", `/articles/_doc/${id}${query}`, document);
};
