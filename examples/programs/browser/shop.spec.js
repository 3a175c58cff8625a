// An ordinary browser test, which knows nothing about holdover.
import { expect, test } from "@playwright/test";

test("an order is paid", async ({ page }) => {
  await page.goto("/");
  await page.getByLabel("Order").fill("7");
  await page.getByRole("button").click();
  await expect(page.getByRole("heading")).toHaveText("Paid");
});
