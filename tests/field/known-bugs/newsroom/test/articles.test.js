const assert = require("node:assert/strict");
const { before, describe, it } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");

let token;

async function api(method, path, body) {
  const headers = { "Content-Type": "application/json", "X-Session": token };
  const response = await fetch(process.env.NEWSROOM_URL + path, { method, headers, body: JSON.stringify(body) });
  assert.ok(response.ok, `${method} ${path}: ${response.status}`);
  return response.json();
}

async function becomesSearchable(headline) {
  for (let second = 0; second < 15; second++) {
    await sleep(1000);
    if ((await api("GET", `/search?q=${headline}`)).length) return;
  }
  assert.fail(`the search does not find "${headline}"`);
}

describe("an editor", () => {
  before(async () => ({ token } = await api("POST", "/sessions", { name: "Ann" })));

  it("edits her profile", async () => {
    assert.equal((await api("PUT", "/profile", { bio: "City desk" })).bio, "City desk");
  });

  it("discusses and discards a draft", async () => {
    const { id } = await api("POST", "/articles", { headline: "Mayor resigns" });
    await api("POST", `/articles/${id}/comments`, { text: "Source?" });
    assert.deepEqual((await api("GET", `/articles/${id}`)).comments, ["Source?"]);
    assert.deepEqual(await api("DELETE", `/articles/${id}`), { deleted: 1 });
  });

  describe("with a story", () => {
    let id;
    before(async () => ({ id } = await api("POST", "/articles", { headline: "Bridge opens in May", tags: ["city"] })));

    it("publishes it", async () => {
      await api("POST", `/articles/${id}/publish`);
      assert.deepEqual(await api("GET", "/front-page"), ["Bridge opens in May"]);
      await becomesSearchable("Bridge opens in May");
    });

    it("corrects it", async () => {
      await api("PATCH", `/articles/${id}`, { headline: "Bridge opens in June" });
      assert.deepEqual(await api("GET", `/articles/${id}/revisions`), ["Bridge opens in May", "Bridge opens in June"]);
      await becomesSearchable("Bridge opens in June");
    });
  });
});
