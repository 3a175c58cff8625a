// Usage: programs.mjs FUNCTION. Each uses an SDK as its documentation does. Run them only inside holdover.
import assert from "node:assert/strict";

async function vercel() {
  const { embed, generateText, stepCountIs, streamText, tool } = await import("ai");
  const { openai } = await import("@ai-sdk/openai");
  const { anthropic } = await import("@ai-sdk/anthropic");
  const { z } = await import("zod");
  for (const model of [openai("gpt-4.1"), openai.chat("gpt-4.1"), anthropic("claude-sonnet-4-5")]) {
    for (const generate of [generateText, streamText]) {
      const refunds = [];
      const refund = tool({
        inputSchema: z.object({ order: z.number().int(), reason: z.string(), notify: z.email() }),
        execute: async ({ order }) => refunds.push(order),
      });
      const result = await generate({ model, tools: { refund }, stopWhen: stepCountIs(5), prompt: "Refund order 7." });
      assert.match(await result.text, /stand-in/);
      assert.deepEqual(refunds, [7]);
    }
  }
  const { embedding } = await embed({ model: openai.embedding("text-embedding-3-small"), value: "a" });
  assert.equal(embedding.length, 1536);
}

async function nodemailer() {
  const { createTransport } = (await import("nodemailer")).default;
  const auth = { user: "apikey", pass: "dummy" };
  const oauth = { type: "OAuth2", user: "a@a.example", accessToken: "dummy" };
  for (const options of [{ port: 587, requireTLS: true, auth }, { port: 465, auth: oauth }, { port: 1025, pool: true }]) {
    const transport = createTransport({ host: "smtp.sendgrid.net", ...options });
    for (const to of ["b@b.example", "c@c.example"]) {
      const attachments = [{ filename: "receipt.txt", content: "x".repeat(100_000) }];
      const subject = `Port ${options.port}`;
      const { accepted } = await transport.sendMail({ from: "a@a.example", to, subject, html: "<p>Hi</p>", attachments });
      assert.deepEqual(accepted, [to]);
    }
    transport.close();
  }
}

await { vercel, nodemailer }[process.argv[2]]();
console.log("event=finished");
