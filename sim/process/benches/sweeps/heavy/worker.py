"""Leases jobs and charges them. It exits on any error, and relies on being restarted."""

import json
import time
from datetime import timedelta

from models import Job, Session
from sqlalchemy import func, select, text, update

FREE = (
    select(Job.order_id)
    .where(~Job.done, Job.lease_until < func.now())
    .limit(1)
    .with_for_update(skip_locked=True)
)
CLAIM = (
    update(Job)
    .where(Job.order_id == FREE.scalar_subquery())
    .values(epoch=Job.epoch + 1, lease_until=func.now() + timedelta(seconds=30))
    .returning(Job.order_id, Job.epoch)
    .execution_options(synchronize_session=False)
)

while True:
    with Session.begin() as session:
        job = session.execute(CLAIM).first()
    if not job:
        time.sleep(1)
        continue
    order, epoch = job
    finish = update(Job).where(Job.order_id == order, Job.epoch == epoch).values(done=True)
    with Session.begin() as session:
        has_won = session.scalar(finish.returning(Job.done))
        if has_won:
            session.execute(text("INSERT INTO charges VALUES (:order)"), {"order": order})
    if has_won:
        print(json.dumps({"event": "charged", "order": order}))
