"""Usage: drivers.py DRIVER PORT. Every value contains `secret`, which must not reach a label."""

import os
import smtplib
import socket
import sys
import tempfile
import threading
import time
from contextlib import suppress

import grpc
import httpx
import mariadb
import mysql.connector
import pika
import psycopg
import pymongo
import pymysql
import redis

HOST, PORT = "127.0.0.1", int(sys.argv[2])
# Connections to this port are not recorded.
SERVER_PORT = int(os.environ["SERVER_PORT"])


def create_schema():
    cursor = pymysql.connect(host=HOST, port=SERVER_PORT, user="root", autocommit=True).cursor()
    cursor.execute("DROP DATABASE IF EXISTS app")
    cursor.execute("CREATE DATABASE app")
    cursor.execute("USE app")
    cursor.execute("CREATE TABLE jobs (id INT PRIMARY KEY, owner TEXT)")
    cursor.execute("CREATE PROCEDURE report() BEGIN SELECT id FROM jobs; SELECT id FROM jobs WHERE id < 0; END")
    return cursor


def run_pymysql():
    rival = create_schema()
    with pymysql.connect(host=HOST, port=PORT, user="root", database="app", local_infile=True, ssl_disabled=True) as db:
        sql = db.cursor().execute
        sql("INSERT IGNORE INTO `jobs` VALUES (1, %s), (2, '')", ["it's a secret"])
        sql('UPDATE `app`.`jobs` SET `owner` = "secret" WHERE id = 9 # secret')
        sql("SELECT owner, id FROM jobs")
        db.commit()
        # InnoDB aborts the smaller transaction of a deadlock.
        sql("UPDATE jobs SET owner = 'secret' WHERE id = 1")
        rival.execute("BEGIN")
        rival.execute("REPLACE INTO jobs VALUES (2, 'b'), (3, 'c'), (4, 'd')")
        waiter = threading.Thread(target=rival.execute, args=["DELETE FROM jobs WHERE id = 1"])
        waiter.start()
        time.sleep(0.5)
        with suppress(pymysql.OperationalError):
            sql("DELETE FROM jobs WHERE id = 2")
        waiter.join()
        rival.execute("ROLLBACK")
        db.autocommit(True)
        sql("CALL report()")
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(b"7\tsecret\n")
            sql("LOAD DATA LOCAL INFILE %s INTO TABLE jobs", [file.name])
        db.ping()


def run_prepared(db, cursor, error):
    cursor.executemany("INSERT INTO jobs VALUES (?, ?)", [(1, "secret"), (2, "secret")])
    with suppress(error):
        cursor.execute("INSERT INTO jobs VALUES (?, ?)", (1, "secret"))
    db.commit()
    for limit in (9, 0):
        cursor.execute("SELECT id, owner FROM jobs WHERE id < ? FOR UPDATE", (limit,))
        cursor.fetchall()
    db.rollback()


def run_mariadb():
    create_schema()
    with mariadb.connect(host=HOST, port=PORT, user="root", database="app", ssl=False) as db:
        run_prepared(db, db.cursor(binary=True), mariadb.IntegrityError)
        cursor = db.cursor(binary=True, buffered=False, cursor_type=1)
        cursor.execute("SELECT owner FROM jobs WHERE id < ?", (9,))
        cursor.fetchall()


def run_connector():
    create_schema()
    options = {"host": HOST, "port": PORT, "user": "root", "database": "app"}
    with mysql.connector.connect(**options, ssl_disabled=True) as db:
        run_prepared(db, db.cursor(prepared=True), mysql.connector.IntegrityError)
        cursor = db.cursor()
        cursor.add_attribute("trace", "secret")
        cursor.add_attribute("attempt", 3)
        cursor.execute("DELETE FROM jobs")
        db.cmd_change_user("root", database="app")
        db.cmd_statistics()
    mysql.connector.connect(**options).close()
    mysql.connector.connect(**options, ssl_disabled=True, compress=True).close()


def run_pymongo():
    admin = pymongo.MongoClient(HOST, SERVER_PORT, directConnection=True).admin
    admin.command("replSetInitiate", {"_id": "set", "members": [{"_id": 0, "host": f"{HOST}:{SERVER_PORT}"}]})
    while not admin.command("hello")["isWritablePrimary"]:
        time.sleep(0.2)
    with pymongo.MongoClient(HOST, PORT, directConnection=True, heartbeatFrequencyMS=500) as client:
        jobs = client.app.jobs
        jobs.create_index("owner")
        jobs.insert_many([{"_id": number, "owner": "secret"} for number in range(3)])
        with suppress(pymongo.errors.DuplicateKeyError):
            jobs.insert_one({"_id": 1})
        list(jobs.find({"owner": "secret"}, batch_size=2))
        jobs.find_one_and_update({"state": "secret"}, {"$set": {"owner": "secret"}})
        with client.start_session() as session, session.start_transaction():
            jobs.update_one({"_id": 1}, {"$inc": {"attempts": 1}}, session=session)
            jobs.update_one({"_id": 9}, {"$set": {"owner": "secret"}})
            jobs.delete_one({"_id": 2}, session=session)
        jobs.with_options(write_concern=pymongo.WriteConcern(w=0)).insert_one({"owner": "secret"})
        client.bulk_write([pymongo.DeleteOne({"_id": 0}, namespace="app.jobs")])
        time.sleep(1)


def run_pika():
    with pika.BlockingConnection(pika.ConnectionParameters(HOST, PORT, heartbeat=2)) as connection:
        channel = connection.channel()
        channel.queue_declare("orders", durable=True)
        channel.basic_get("orders")
        channel.basic_publish("", "orders", b"secret")
        channel.confirm_delivery()
        channel.basic_publish("", "orders", b"")
        with suppress(pika.exceptions.UnroutableError):
            channel.basic_publish("", "nowhere", b"secret", mandatory=True)
        channel.basic_nack(channel.basic_get("orders")[0].delivery_tag)
        connection.sleep(2.5)
        with suppress(pika.exceptions.ChannelClosedByBroker):
            channel.basic_publish("missing", "orders", b"secret")
        channel = connection.channel()
        channel.tx_select()
        channel.basic_ack(channel.basic_get("orders")[0].delivery_tag)
        channel.tx_commit()
        channel.basic_publish("", "orders", b"secret")
        channel.tx_rollback()
        channel.queue_purge("orders")


def run_grpcio():
    key = b"\x0a\x06secret"
    with grpc.insecure_channel(f"{HOST}:{PORT}") as channel:
        events = channel.stream_stream("/etcdserverpb.Watch/Watch")(iter([b"\x0a\x08" + key]))
        next(events)
        for _ in range(2):
            channel.unary_unary("/etcdserverpb.KV/Put")(key, metadata=[("trace", "secret")])
            next(events)
        channel.unary_unary("/etcdserverpb.KV/Range")(key)
        events.cancel()
        with suppress(grpc.RpcError):
            channel.unary_unary("/etcdserverpb.KV/Put")(b"")


def run_httpx(http1=False):
    with httpx.Client(base_url=f"http://{HOST}:{PORT}", http1=http1, http2=True, trust_env=False) as client:
        client.post("/orders", json={"card": "secret"})
        client.get("/orders/17?token=secret")
        client.delete("/orders/17")
        client.post("/graphql", json={"query": 'mutation Refund { refund(id: "secret") { id } }'})
        client.post("/mcp", json={"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "charge"}})


def run_httpx1():
    run_httpx(http1=True)


def run_lines():
    with socket.create_connection((HOST, PORT)) as server:
        for number in range(2):
            server.sendall(b'{"jsonrpc":"2.0","id":%d,"method":"tools/call","params":{"name":"charge"}}\n' % number)
            server.recv(1000)


def run_redis():
    with redis.Redis(HOST, PORT, protocol=3) as client:
        client.pipeline().hset("job:1", "owner", "secret").hgetall("job:1").execute()
        client.get("job:2")
        with suppress(redis.ResponseError):
            client.incr("job:1")
        subscriber = client.pubsub()
        subscriber.subscribe("jobs", "orders")
        redis.Redis(HOST, SERVER_PORT).publish("jobs", "secret")
        for _ in range(3):
            subscriber.get_message(timeout=1)


def run_psycopg():
    with psycopg.connect(host=HOST, port=PORT, user="postgres") as db:
        db.execute("CREATE TABLE jobs (id INT PRIMARY KEY, owner TEXT)")
        db.cursor().executemany("INSERT INTO jobs VALUES (%s, %s)", [(1, "secret"), (2, "secret")])
        db.commit()
        db.execute("SELECT owner FROM jobs WHERE id < %s", [9], prepare=True)
        with suppress(psycopg.IntegrityError), db.cursor().copy("COPY jobs FROM STDIN") as copy:
            copy.write_row((1, "secret"))


def run_smtplib():
    with smtplib.SMTP(HOST, PORT, "secret.example") as server:
        for text in ["secret", ".\nQUIT\n" + "secret\n" * 500]:
            server.sendmail("secret@a.example", ["secret@b.example", "secret@c.example"], f"Subject: secret\n\n{text}")
        server.rcpt("secret@b.example")


globals()[f"run_{sys.argv[1]}"]()
