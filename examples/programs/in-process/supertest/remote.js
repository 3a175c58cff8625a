// Sends the requests of supertest to SERVER_URL: `node --import ./remote.js --test`.
import supertest from "supertest";

supertest.Test.prototype.serverAddress = (_app, path) => process.env.SERVER_URL + path;
