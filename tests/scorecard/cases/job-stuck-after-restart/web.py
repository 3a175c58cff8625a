from framework import serve, transaction


def submit(body):
    with transaction(autocommit=True) as db:
        db.execute("INSERT INTO jobs VALUES (%(id)s) ON CONFLICT DO NOTHING", body)
    print(f"Queued job {body['id']}")
    return 202, {}


serve({"POST /jobs": submit})
