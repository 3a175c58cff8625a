// The editors' API.
const { randomUUID } = require("node:crypto");
const { Queue } = require("bullmq");
const express = require("express");
const search = require("./search");
const { db, redis } = require("./stores");

const indexing = new Queue("indexing", {
  connection: redis,
  defaultJobOptions: { attempts: 10, backoff: { type: "exponential", delay: 1000 }, removeOnComplete: true },
});
indexing.on("error", (error) => console.error(error.message));

const app = express().use(express.json());

app.get("/health", (request, response) => response.json({}));

app.post("/sessions", async (request, response) => {
  const [author] = await db("authors").insert({ name: request.body.name }, "id").onConflict("name").merge();
  const token = randomUUID();
  await redis.set(`session:${token}`, author.id, "EX", 86_400);
  response.status(201).json({ token });
});

app.get("/front-page", async (request, response) => {
  let page = await redis.get("front-page");
  if (!page) {
    page = JSON.stringify(await db("articles").where({ published: true }).orderBy("id", "desc").pluck("headline"));
    await redis.set("front-page", page, "EX", 60);
  }
  response.type("json").send(page);
});

app.get("/search", async (request, response) => response.json(await search.find(request.query.q)));

app.use(async (request, response, next) => {
  request.authorId = await redis.get(`session:${request.get("X-Session")}`);
  return request.authorId ? next() : response.sendStatus(401);
});

app.put("/profile", async (request, response) => {
  const [author] = await db("authors").where({ id: request.authorId }).update({ bio: request.body.bio }, "*");
  response.json(author);
});

app.post("/articles", async (request, response) => {
  const { headline, tags = [] } = request.body;
  const article = await db.transaction(async (transaction) => {
    const [row] = await transaction("articles").insert({ headline, author_id: request.authorId }, "*");
    await transaction("revisions").insert({ article_id: row.id, revision: row.revision, headline });
    if (tags.length) await transaction("tags").insert(tags.map((name) => ({ article_id: row.id, name })));
    return row;
  });
  response.status(201).json(article);
});

app.param("id", async (request, response, next, id) => {
  request.article = await db("articles").where({ id }).first();
  return request.article ? next() : response.sendStatus(404);
});

app.get("/articles/:id", async ({ article }, response) => {
  const comments = await db("comments").where({ article_id: article.id }).orderBy("id").pluck("text");
  response.json({ ...article, comments, views: await redis.incr(`views:${article.id}`) });
});

app.get("/articles/:id/revisions", async ({ article }, response) => {
  response.json(await db("revisions").where({ article_id: article.id }).orderBy("revision").pluck("headline"));
});

app.post("/articles/:id/comments", async ({ article, authorId, body }, response) => {
  const [comment] = await db("comments").insert({ article_id: article.id, author_id: authorId, text: body.text }, "*");
  response.status(201).json(comment);
});

app.delete("/articles/:id", async ({ article: { id } }, response) => {
  const deleted = await db("articles").where({ id, published: false }).delete();
  response.status(deleted ? 200 : 409).json({ deleted });
});

async function announce(id) {
  await redis.del("front-page");
  await indexing.add("index-article", { id });
}

app.post("/articles/:id/publish", async ({ article: { id } }, response) => {
  await db("articles").where({ id }).update({ published: true });
  await announce(id);
  response.status(202).json({});
});

app.patch("/articles/:id", async ({ article: { id }, body: { headline } }, response) => {
  const article = await db.transaction(async (transaction) => {
    const [row] = await transaction("articles").where({ id }).update({ headline, revision: db.raw("revision + 1") }, "*");
    await transaction("revisions").insert({ article_id: id, revision: row.revision, headline });
    return row;
  });
  if (article.published) await announce(id);
  response.json(article);
});

// One job at a time across all workers is meant to keep the writes to the index in order.
indexing.setGlobalConcurrency(1).then(() => app.listen(3000));
