"""Prints the schema, so that it is installed once instead of in every run."""

from procrastinate.schema import SchemaManager

print(SchemaManager.get_schema())
