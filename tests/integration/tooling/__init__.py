"""The tools of the tests and benchmarks themselves."""
