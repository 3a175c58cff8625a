// Better Auth with its Stripe plugin, as the plugin's documentation sets it up.
import { stripe } from "@better-auth/stripe";
import pg from "pg";
import Stripe from "stripe";

const { DATABASE_URL, STRIPE_MOCK_PORT } = process.env;
const mock = STRIPE_MOCK_PORT ? { protocol: "http", host: "127.0.0.1", port: STRIPE_MOCK_PORT } : {};

export const options = {
  secret: "a-dummy-secret-of-more-than-32-characters",
  database: new pg.Pool({ connectionString: DATABASE_URL }).on("error", console.error),
  emailAndPassword: { enabled: true },
  telemetry: { enabled: false },
  plugins: [
    stripe({
      stripeClient: new Stripe("sk_test_dummy", { telemetry: false, ...mock }),
      stripeWebhookSecret: "whsec_dummy",
      createCustomerOnSignUp: true,
      subscription: {
        enabled: true,
        plans: [{ name: "pro", priceId: "price_pro" }],
      },
    }),
  ],
};
