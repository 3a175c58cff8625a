"""Prints the schema, so that it is installed once instead of in every run."""

from pgqueuer.adapters.persistence.qb import QueryBuilderEnvironment

print(QueryBuilderEnvironment().build_install_query())
