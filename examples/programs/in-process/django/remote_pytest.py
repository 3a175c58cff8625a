"""Like remote.py, for pytest-django: `python3 -m pytest -p remote_pytest`."""

from unittest.mock import patch

import pytest
from django.test import TransactionTestCase

import remote


def pytest_sessionstart() -> None:
    remote.redirect_test_client()
    # The tests use the server's database instead of creating one.
    patch("django.test.utils.setup_databases", return_value=[]).start()


def pytest_runtest_protocol(nextitem: pytest.Item | None) -> None:
    """Keeps the last test's rows, without which a late retry would do nothing."""
    if nextitem is None:
        patch.object(TransactionTestCase, "_fixture_teardown").start()
