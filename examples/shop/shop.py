"""A shop. Gunicorn serves `app`, which queues each order, and Celery runs `jobs`, which store it."""

import os
import time
import uuid
from contextlib import closing, suppress
from threading import Thread

import psycopg2
from celery import Celery, signals
from flask import Flask
from kombu.exceptions import OperationalError
from redis import Redis, RedisError

DISCOUNT = int(os.environ["DISCOUNT"])
REDIS = "redis://:{REDIS_PASSWORD}@127.0.0.1:{REDIS_PORT}".format_map(os.environ)

redis = Redis.from_url(REDIS, decode_responses=True)
app = Flask(__name__)
jobs = Celery("shop", broker=REDIS)
jobs.conf.update(
    # A job stays in Redis until it has finished, even if its worker dies.
    task_acks_late=True,
    task_reject_on_worker_lost=True,
    worker_prefetch_multiplier=1,
    # After this many seconds, an unfinished job may go to another worker.
    broker_transport_options={"visibility_timeout": 30},
    broker_connection_max_retries=None,
)


def query(sql, *values):
    """Runs one statement. The driver reads PGHOST, PGUSER, PGPASSWORD and so on."""
    with closing(psycopg2.connect(connect_timeout=2)) as database:
        with database, database.cursor() as cursor:
            cursor.execute(sql, values)
            return cursor.fetchone() if cursor.description else None


@jobs.task(autoretry_for=[psycopg2.Error], max_retries=None, default_retry_delay=5)
def store_order(order_id, price):
    # A job can run twice, so the second run must change nothing.
    query("INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", order_id, price)
    redis.zrem("unstored", f"{order_id} {price}")


def requeue_old_orders():
    """Celery can drop the job that a worker is fetching as it stops, whatever its settings."""
    while True:
        time.sleep(10)
        with suppress(RedisError, OperationalError):
            for entry in redis.zrangebyscore("unstored", 0, time.time() - 60):
                order_id, price = entry.split()
                redis.zadd("unstored", {entry: time.time()}, xx=True)
                store_order.delay(order_id, int(price))


@signals.worker_ready.connect
def start_requeuing(**_):
    Thread(target=requeue_old_orders, daemon=True).start()


@app.post("/orders")
def place_order():
    order = {"id": str(uuid.uuid4()), "price": 100 - DISCOUNT}
    redis.zadd("unstored", {"{id} {price}".format_map(order): time.time()})
    store_order.delay(order["id"], order["price"])
    return order, 202


@app.get("/orders/<uuid:order_id>")
def read_order(order_id):
    row = query("SELECT price FROM orders WHERE id = %s", str(order_id))
    return ({"id": order_id, "price": row[0]}, 200) if row else ("No such order\n", 404)


@app.get("/health")
def check_health():
    # The check uses the database, so a wrong password stops a rollout at the first instance.
    try:
        query("SELECT FROM orders LIMIT 1")
    except psycopg2.Error as error:
        app.logger.error(error)
        return "Cannot query the database\n", 503
    return "ok\n"
