import { Pool } from "pg";

export const database = new Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 5000,
  query_timeout: 5000,
});

database.on("error", (error) => console.error(error.message));
