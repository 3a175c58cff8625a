# With CLEANS=1, the test removes its data at the end, even after a failure.
[ "$CLEANS" = 1 ] && trap 'curl -fsS -m 10 -X DELETE http://web:8000/members/7' EXIT
curl -fsS -m 10 -H 'Idempotency-Key: credit-1' -d cents=500 http://web:8000/credits
