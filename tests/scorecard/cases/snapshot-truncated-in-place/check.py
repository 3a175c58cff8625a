from kit import must

values = must("GET", "web/keys")
assert "shape" not in values or "colour" in values, f"earlier keys are lost: {values}"
