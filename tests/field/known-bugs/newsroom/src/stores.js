const Redis = require("ioredis");
const knex = require("knex");

exports.db = knex(require("../knexfile"));
exports.redis = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null });
exports.redis.on("error", (error) => console.error(`Redis: ${error.message}`));
