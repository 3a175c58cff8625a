from urllib.request import Request, urlopen

urlopen(Request("http://web:8000/orders/7", b'{"cents": 1200}', method="PUT"), timeout=20)
