"""The tables. Running this module creates them."""

from datetime import datetime

from sqlalchemy import ForeignKey
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, relationship

from .stores import engine


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Account(Base):
    __tablename__ = "accounts"
    name: Mapped[str]
    last_number: Mapped[int] = mapped_column(default=0)


class Customer(Base):
    __tablename__ = "customers"
    account_id: Mapped[int] = mapped_column(ForeignKey("accounts.id"))
    email: Mapped[str]


class Line(Base):
    __tablename__ = "lines"
    invoice_id: Mapped[int] = mapped_column(ForeignKey("invoices.id"))
    description: Mapped[str]
    price_cents: Mapped[int]


class Invoice(Base):
    __tablename__ = "invoices"
    account_id: Mapped[int] = mapped_column(ForeignKey("accounts.id"))
    customer_id: Mapped[int] = mapped_column(ForeignKey("customers.id"))
    number: Mapped[int | None]
    # From draft to issued, sending and sent.
    status: Mapped[str] = mapped_column(default="draft")
    claimed_at: Mapped[datetime | None]
    customer: Mapped[Customer] = relationship()
    lines: Mapped[list[Line]] = relationship(cascade="all, delete-orphan")

    @property
    def total_cents(self) -> int:
        return sum(line.price_cents for line in self.lines)


class Activity(Base):
    __tablename__ = "activities"
    account_id: Mapped[int] = mapped_column(ForeignKey("accounts.id"))
    text: Mapped[str]


if __name__ == "__main__":
    Base.metadata.create_all(engine)
