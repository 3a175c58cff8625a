"""The fence guards only the outer statement, so a replaced worker still writes `limits`."""

import os
import time

import psycopg2

db = psycopg2.connect("host=db user=postgres connect_timeout=5 keepalives_idle=5 keepalives_interval=2 tcp_user_timeout=10000")
db.autocommit = True
sql = db.cursor()
CLAIM = """UPDATE jobs SET leased_until = now() + '10 minutes', attempt = attempt + 1
           WHERE id = (SELECT min(id) FROM jobs WHERE NOT done) AND leased_until < now() RETURNING id, cents, attempt"""

while True:
    sql.execute(CLAIM)
    if job := sql.fetchone():
        id, cents, attempt = job
        finish = """WITH saved AS (UPDATE limits SET cents = %s WHERE account = 'acme')
                    UPDATE jobs SET done = true WHERE id = %s AND attempt = %s"""
        if os.environ["FIXED"] == "1":
            finish = """WITH job AS (SELECT %s AS cents), done AS (
                            UPDATE jobs SET done = true WHERE id = %s AND attempt = %s RETURNING id)
                        UPDATE limits SET cents = job.cents FROM job, done"""
        sql.execute(finish, [cents, id, attempt])
    else:
        time.sleep(10)
