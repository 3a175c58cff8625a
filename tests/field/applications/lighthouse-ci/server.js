// Serves Lighthouse CI on the address and port in the arguments.
import lhci from "@lhci/server";

const { app } = await lhci.createApp({
  logLevel: "silent",
  storage: { storageMethod: "sql", sqlDialect: "postgres", sqlConnectionUrl: process.env.DATABASE_URL },
});
app.listen(Number(process.argv[3]), process.argv[2]);
