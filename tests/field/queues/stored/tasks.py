"""The job as a task of Celery."""

from celery import Celery
from jobs import complete

app = Celery("orders", broker="redis://db/0", backend="redis://db/0")
app.conf.update(broker_transport_options={"socket_timeout": 10}, redis_socket_timeout=10)
complete_order = app.task(name="complete", acks_late=True)(complete)
