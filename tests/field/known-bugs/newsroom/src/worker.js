// Copies published articles to the search engine.
const { Worker } = require("bullmq");
const search = require("./search");
const { db, redis } = require("./stores");

async function indexArticle({ data: { id } }) {
  // Reading the current row makes the order of jobs irrelevant.
  const article = await db("articles").where({ id, published: true }).first();
  if (!article) return;
  const author = await db("authors").where({ id: article.author_id }).first();
  const tags = await db("tags").where({ article_id: id }).pluck("name");
  await search.index(id, { headline: article.headline, revision: article.revision, author: author.name, tags });
  await db("articles").where({ id }).update({ indexed_at: db.fn.now() });
}

const worker = new Worker("indexing", indexArticle, { connection: redis });
worker.on("completed", (job) => console.log(`Indexed article ${job.data.id}`));
worker.on("failed", (job, error) => console.error(`Job ${job?.id} failed: ${error.message}`));
worker.on("error", (error) => console.error(error.message));
process.on("SIGTERM", () => worker.close().then(() => process.exit()));
