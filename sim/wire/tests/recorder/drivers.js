// Usage: drivers.js DRIVER PORT. Every value contains `secret`, which must not reach a label.
const host = "127.0.0.1";
const port = Number(process.argv[3]);
const ignore = () => {};

const programs = {
  async mysql2() {
    const options = { host, port, user: "root", database: "app", multipleStatements: true };
    const db = await require("mysql2/promise").createConnection(options);
    await db.query("TRUNCATE jobs");
    await db.beginTransaction();
    await db.execute("REPLACE INTO jobs VALUES (?, ?)", [1, "secret"]);
    await db.execute("SELECT owner FROM jobs WHERE id = ?", [1]);
    await db.execute("SELECT owner FROM jobs WHERE id = ?", [2]);
    await db.commit();
    await db.execute("SELECT id FROM missing").catch(ignore);
    await db.query("UPDATE jobs SET owner = ?; SELECT owner FROM jobs", ["'; secret"]);
    await db.end();
  },

  async mongodb() {
    const { MongoClient } = require("mongodb");
    const client = new MongoClient(`mongodb://${host}:${port}/app?directConnection=true`);
    const orders = client.db().collection("orders");
    await orders.insertOne({ card: "secret", at: new Date(), pattern: /secret/, total: 1.5, note: null });
    await orders.findOneAndUpdate({ card: "secret" }, { $set: { state: "secret" } });
    await orders.findOne({ $or: [{ total: { $in: [7, 8] } }, { note: "secret" }] });
    await orders.countDocuments();
    await orders.aggregate([{ $out: "archive" }]).toArray();
    const session = client.startSession();
    session.startTransaction();
    await orders.findOne({}, { session });
    await orders.updateMany({}, { $inc: { total: 1 } });
    await orders.deleteMany({}, { session }).catch(ignore);
    await session.abortTransaction();
    await client.close();
  },

  async amqplib() {
    const connection = await require("amqplib").connect(`amqp://${host}:${port}`);
    const publisher = await connection.createConfirmChannel();
    const consumer = await connection.createChannel();
    await publisher.assertExchange("events", "topic");
    const { queue } = await consumer.assertQueue("", { exclusive: true });
    await consumer.bindQueue(queue, "events", "#");
    for (const id of [1, 2, 3]) publisher.publish("events", `order.${id}.paid`, Buffer.from("secret"));
    await publisher.waitForConfirms();
    const last = await new Promise((resolve) => {
      consumer.consume(queue, (message) => message.fields.deliveryTag === 3 && resolve(message));
    });
    consumer.ack(last, true);
    await consumer.close();
    await connection.close();
  },

  async grpcjs() {
    const grpc = require("@grpc/grpc-js");
    const client = new grpc.Client(`${host}:${port}`, grpc.credentials.createInsecure());
    const raw = (bytes) => bytes;
    const call = (method) =>
      new Promise((resolve) => {
        client.makeUnaryRequest(`/etcdserverpb.KV/${method}`, raw, raw, Buffer.from("\x0a\x06secret"), resolve);
      });
    await Promise.all(["Put", "Range", "Missing"].map(call));
    await call("DeleteRange");
    client.close();
  },

  serve() {
    const respond = (request, response) => {
      response.statusCode = { POST: 201, GET: 404, DELETE: 204 }[request.method];
      request.resume().on("end", () => response.end("{}"));
    };
    require(process.argv[4]).createServer(respond).listen(port, host);
  },

  serveLines() {
    const respond = (input) =>
      require("readline")
        .createInterface({ input })
        .on("line", (line) => input.write(`{"jsonrpc":"2.0","id":${JSON.parse(line).id},"result":"\\"} secret"}\n`));
    require("net").createServer(respond).listen(port, host);
  },
};

programs[process.argv[2]]();
