from form import save
from kit import test

assert save("build.example", "deploy")
assert test("GET", "http://web/machines") == {"machines": ["deploy@build.example"]}
