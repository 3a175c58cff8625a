// The client of the payment API.

// Rejects unless the API confirms the charge.
export async function charge(order) {
  const response = await fetch("http://payments/charges", {
    method: "POST",
    headers: { "Content-Type": "application/json", "Idempotency-Key": `charge-${order}` },
    body: JSON.stringify({ order, amount: 500 }),
    signal: AbortSignal.timeout(5_000),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(`status ${response.status}: ${body}`);
}
