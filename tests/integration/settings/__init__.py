"""Configuration files and settings that change at run time."""
