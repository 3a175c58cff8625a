// Uses the flows of a typical subscription service through Stripe's Node SDK. Run it only in holdover.
import assert from "node:assert/strict";
import Stripe from "stripe";

async function reportingFetch(url, options) {
  const response = await fetch(url, options);
  const report = { method: options.method, path: new URL(url).pathname, status: response.status };
  report.body = await response.clone().json();
  await (await fetch("http://judge:8000/responses", { method: "POST", body: JSON.stringify(report) })).text();
  return response;
}

const stripe = new Stripe("sk_test_dummy", { httpClient: Stripe.createFetchHttpClient(reportingFetch) });

const product = await stripe.products.create({ name: "Base" });
const recurring = { interval: "month", trial_period_days: 7 };
const price = await stripe.prices.create({ product: product.id, unit_amount: 800, currency: "usd", recurring });
const prices = await stripe.prices.list({ product: product.id, expand: ["data.product"], active: true, type: "recurring" });
assert.equal(prices.data[0].product.name, "Base");

const { url } = await stripe.checkout.sessions.create({
  mode: "subscription",
  line_items: [{ price: price.id, quantity: 1 }],
  success_url: "http://shop.example/done?session={CHECKOUT_SESSION_ID}",
  client_reference_id: "7",
  allow_promotion_codes: true,
  subscription_data: { trial_period_days: 14 },
});
const back = new URL((await fetch(url, { redirect: "manual" })).headers.get("Location"));
const session = await stripe.checkout.sessions.retrieve(back.searchParams.get("session"), { expand: ["customer"] });
assert.equal(session.client_reference_id, "7");
const subscription = await stripe.subscriptions.retrieve(session.subscription, { expand: ["items.data.price.product"] });
assert.equal(subscription.status, "trialing");
assert.equal(subscription.items.data[0].price.product.name, "Base");

const features = { subscription_update: { enabled: true, products: [{ product: product.id, prices: [price.id] }] } };
const configuration = await stripe.billingPortal.configurations.create({ features });
await stripe.billingPortal.configurations.list();
await stripe.billingPortal.sessions.create({ customer: session.customer.id, configuration: configuration.id });
await stripe.subscriptions.update(subscription.id, { cancel_at_period_end: true });
await stripe.subscriptions.cancel(subscription.id);

const customer = await stripe.customers.create({ email: "bob@example.com" });
const incomplete = await stripe.subscriptions.create({
  customer: customer.id,
  items: [{ price: price.id }],
  payment_behavior: "default_incomplete",
  expand: ["latest_invoice.confirmation_secret"],
});
const [intent] = incomplete.latest_invoice.confirmation_secret.client_secret.split("_secret");
await assert.rejects(stripe.paymentIntents.confirm(intent, { payment_method: "pm_card_chargeDeclined" }), {
  type: "StripeCardError",
  decline_code: "generic_decline",
});
await stripe.paymentIntents.confirm(intent, { payment_method: "pm_card_visa" });
await stripe.refunds.create({ payment_intent: intent });

// The SDK's default client is `node:https`.
const charges = new Stripe("sk_test_dummy").charges.list({ customer: customer.id, limit: 1 });
const statuses = (await charges.autoPagingToArray({ limit: 10 })).map((charge) => charge.status);
assert.deepEqual(statuses, ["succeeded", "failed"]);
