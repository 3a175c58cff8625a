from kit import must

meter = must("GET", "http://web/meter")
assert meter["total"] == sum(meter["usage"].values()), meter
