"""What the tests add to pytest. tests/conftest.py loads it."""
