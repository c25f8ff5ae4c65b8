"""What scripts, dashboards and programs can rely on: its recorder, and the check of a build."""
