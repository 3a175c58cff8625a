"""The definitions that the API, the workers and the check share, so each imports every library."""

from datetime import datetime

from fastapi import FastAPI
from pydantic import BaseModel
from sqlalchemy import DateTime, create_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker


class Base(DeclarativeBase):
    pass


class Job(Base):
    __tablename__ = "jobs"
    order_id: Mapped[int] = mapped_column(primary_key=True)
    epoch: Mapped[int] = mapped_column(server_default="0")
    lease_until: Mapped[datetime] = mapped_column(
        DateTime(timezone=True), server_default="-infinity"
    )
    done: Mapped[bool] = mapped_column(server_default="false")


class Order(BaseModel):
    order_id: int


engine = create_engine(
    "postgresql+psycopg2://postgres@db/postgres",
    pool_pre_ping=True,
    connect_args={"connect_timeout": 5, "keepalives_idle": 10},
)
Session = sessionmaker(engine)
app = FastAPI()
