// Tells holdover which line of the application causes each write to a socket. See `mod.rs`.
//
// The stack at a write rarely has that line, and may have the line of another request whose connection has just
// become free. So each request gets its origin when it is created, and only the clients below are followed.
"use strict";

const { createHook, executionAsyncResource } = require("node:async_hooks");
const { subscribe } = require("node:diagnostics_channel");
const { readFileSync, writeSync } = require("node:fs");
const http = require("node:http");
const Module = require("node:module");
const net = require("node:net");
const { fileURLToPath } = require("node:url");

const ANNOUNCEMENT_OFFSET = 0x686f6c646f76;
const FRAMES_MAX = 60;
const CALLER_DISTANCE_MAX = 5;
const LIBRARY_PATH = /\/node_modules\/|\/\.yarn\/|\/\.pnp\.|^\/usr\/(share|lib)\//;

// These continue the work of the code that created them. A socket's events serve whoever uses it now.
const CONTINUATIONS = new Set(["PROMISE", "TickObject", "Microtask", "Timeout", "Immediate"]);

// An origin is the text of an announcement, or one of these.
const UNKNOWN = "";
const LIBRARY = "library";

// The origins of asynchronous resources, requests and commands.
const origins = new WeakMap();
// The origin of the bytes that each socket has not written yet, and of the request that `fetch` sends on it.
const unwritten = new WeakMap();
const fetching = new WeakMap();
// The origin of the callback that `resume` is running, and of the command that is being written.
let resumed = UNKNOWN;
let sending;

function callSites() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder = {};
  try {
    Error.prepareStackTrace = (_, sites) => sites;
    Error.stackTraceLimit = FRAMES_MAX;
    Error.captureStackTrace(holder, callSites);
    return Array.isArray(holder.stack) ? holder.stack : [];
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}

function memoized(compute) {
  const values = new Map();
  return (key, ...rest) => {
    if (!values.has(key)) values.set(key, compute(key, ...rest));
    return values.get(key);
  };
}

const pathOf = (name) => (name.startsWith("file:") ? fileURLToPath(name) : name);
const isRuntime = (name) => !name || name === __filename || !/^(\/|file:)/.test(name);
const isLibrary = memoized((name) => isRuntime(name) || LIBRARY_PATH.test(name));
const sourceMap = memoized((name) => Module.findSourceMap(name));

const lineOffsets = memoized((path) => {
  const text = readFileSync(path, "utf8");
  const ends = text.matchAll(/\r\n|[\n\r\u2028\u2029]/g);
  const offsets = [0, ...Array.from(ends, (end) => end.index + end[0].length)];
  return { offsets, markLength: text.startsWith("\uFEFF") ? 1 : 0 };
});

// The path and line of a position in the running code, unless they are in doubt.
function sourceOf(name, site) {
  const line = site.getLineNumber() - 1;
  const column = site.getColumnNumber() - 1;
  const map = sourceMap(name);
  if (!map) {
    // Test runners and loaders run other code than the file has, at other positions.
    const { offsets, markLength } = lineOffsets(pathOf(name));
    // Some loaders drop a byte-order mark.
    const isUnchanged = [0, markLength].includes(offsets[line] + column - site.getPosition());
    return isUnchanged ? [pathOf(name), line + 1] : [];
  }
  const entry = map.findEntry(line, column);
  return entry.generatedLine === line ? [pathOf(entry.originalSource), entry.originalLine + 1] : [];
}

const originAt = memoized((_position, name, site) => {
  try {
    const [path, line] = sourceOf(name, site);
    // A bundle contains its libraries.
    if (path && LIBRARY_PATH.test(path)) return LIBRARY;
    if (!path?.startsWith("/")) return UNKNOWN;
    return [path, line, site.getFunctionName() || "<anonymous>", pathOf(name)].join("\0");
  } catch {
    return UNKNOWN;
  }
});

function originOf(site) {
  const name = site.getFileName();
  return isLibrary(name) ? LIBRARY : originAt(`${site.getPosition()} ${name}`, name, site);
}

// An async function creates its promise in its header, which is no statement. V8 names the start of an arrow
// function, and the parameter list of any other.
function isInHeader(site) {
  if (site.getLineNumber() !== site.getEnclosingLineNumber()) return false;
  const name = site.getFunctionName() ?? "";
  const headers = ["", `async ${name}`, `async function ${name}`, "async function", "async function "];
  return headers.some((header) => site.getEnclosingColumnNumber() + header.length === site.getColumnNumber());
}

const isResumption = (site) => site.getFileName() === __filename && site.getFunctionName() === resume.name;

// The origin of one call site, followed by those of its nearest callers.
function withCallers(sites, index) {
  const all = [];
  for (const site of sites.slice(index, index + 1 + CALLER_DISTANCE_MAX)) {
    const origin = originOf(site);
    if (origin === UNKNOWN || isResumption(site)) break;
    if (origin !== LIBRARY) all.push(origin);
  }
  return all.join("\0");
}

// The innermost line of the application on the stack, or else the line that the running code continues.
function currentOrigin() {
  const sites = callSites();
  for (const [index, site] of sites.entries()) {
    if (site.isAsync()) break;
    if (isResumption(site)) return resumed;
    if (originOf(site) !== LIBRARY && !isInHeader(site)) return withCallers(sites, index);
  }
  return origins.get(executionAsyncResource()) ?? UNKNOWN;
}

// The line of the application that has called Node itself, without a library in between.
function directOrigin() {
  const site = callSites().find((site) => !isRuntime(site.getFileName()));
  const origin = site && !site.isAsync() ? originOf(site) : UNKNOWN;
  return origin === LIBRARY ? UNKNOWN : origin;
}

// Runs a callback that has waited in a queue. The frames outside this one belong to another request.
function resume(origin, callback) {
  const outer = resumed;
  resumed = origin;
  try {
    return callback();
  } finally {
    resumed = outer;
  }
}

function send(origin, write) {
  const outer = sending;
  sending = origin;
  try {
    return write();
  } finally {
    sending = outer;
  }
}

// Replaces a method, if this version of the library has it. `around` gets the receiver, the arguments, and a
// function that calls the method with them.
function wrap(owner, name, around) {
  const method = owner?.[name];
  if (typeof method !== "function") return;
  owner[name] = function (...parameters) {
    return around(this, parameters, () => method.apply(this, parameters));
  };
}

// A client may send a request again after it has reconnected, so only the first call counts.
function remember(request) {
  if (!origins.has(request)) origins.set(request, currentOrigin());
  return origins.get(request);
}

function noteWrite(socket, [data], proceed) {
  if (data && typeof data !== "function" && !socket._isStdio) {
    const origin = sending ?? origins.get(socket._httpMessage) ?? fetching.get(socket) ?? directOrigin();
    const isAlone = socket.writableLength === 0 || unwritten.get(socket) === origin;
    unwritten.set(socket, isAlone ? origin : UNKNOWN);
  }
  return proceed();
}

function announce(socket, _parameters, proceed) {
  const handle = socket._handle;
  if (!socket.connecting && ["TCP", "TLSWrap"].includes(handle?.constructor.name)) {
    try {
      writeSync(handle.fd, `${unwritten.get(socket) ?? UNKNOWN}\0`, ANNOUNCEMENT_OFFSET);
    } catch {
      // The socket has no descriptor of its own, as with TLS in a tunnel.
    }
  }
  return proceed();
}

const LIBRARIES = {
  "/pg/lib/client.js": (Client) =>
    wrap(Client.prototype, "_pulseQueryQueue", (client, _parameters, proceed) => {
      for (const query of client._queryQueue ?? client.queryQueue ?? []) {
        if (origins.has(query)) continue;
        const origin = remember(query);
        wrap(query, "submit", (_query, _parameters, submit) => send(origin, submit));
      }
      return proceed();
    }),
  "/pg-pool/index.js": (Pool) =>
    wrap(Pool.prototype, "connect", (_pool, parameters, proceed) => {
      const [callback] = parameters;
      if (typeof callback === "function") {
        const origin = currentOrigin();
        parameters[0] = (...results) => resume(origin, () => callback(...results));
      }
      return proceed();
    }),
  "/ioredis/built/Redis.js": (exports) =>
    wrap(exports.default?.prototype, "sendCommand", (_client, [command], proceed) => send(remember(command), proceed)),
};

wrap(Module.prototype, "load", (module, [path], proceed) => {
  const result = proceed();
  for (const [suffix, follow] of Object.entries(LIBRARIES)) {
    if (path.endsWith(suffix)) follow(module.exports);
  }
  return result;
});

wrap(http.Agent.prototype, "addRequest", (_agent, [request], proceed) => {
  remember(request);
  return proceed();
});
// A pool may queue a call of `fetch`, and create its request later. Node loads the pool's code with the first call.
const followPools = memoized(() => {
  let owner = globalThis[Symbol.for("undici.globalDispatcher.2")];
  while (owner && !Object.hasOwn(owner, "dispatch")) owner = Object.getPrototypeOf(owner);
  wrap(owner, "dispatch", (_pool, [, handler], proceed) =>
    handler instanceof Object ? resume(remember(handler), proceed) : proceed(),
  );
});
subscribe("undici:request:create", ({ request }) => {
  followPools();
  remember(request);
});
subscribe("undici:client:sendHeaders", ({ request, socket }) => fetching.set(socket, origins.get(request)));

wrap(net.Socket.prototype, "write", noteWrite);
wrap(net.Socket.prototype, "end", noteWrite);
wrap(net.Socket.prototype, "_writeGeneric", announce);

process.setSourceMapsEnabled(true);
createHook({
  init(_id, type, _trigger, resource) {
    if (CONTINUATIONS.has(type)) origins.set(resource, currentOrigin());
  },
}).enable();
