"""Accepts orders over HTTP."""

import uvicorn
from models import Job, Order, Session, app
from sqlalchemy import func, select
from sqlalchemy.dialects.postgresql import insert


@app.post("/orders")
def submit(order: Order) -> None:
    with Session.begin() as session:
        session.execute(insert(Job).values(order_id=order.order_id).on_conflict_do_nothing())


@app.get("/open")
def open_jobs() -> int:
    with Session() as session:
        return session.execute(select(func.count()).select_from(Job).where(~Job.done)).scalar_one()


uvicorn.run(app, host="0.0.0.0", port=8000, log_level="warning")
