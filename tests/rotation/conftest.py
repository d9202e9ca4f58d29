"""Imported rotation for every client, profile and fault. See docs/contributing/testing.md."""

import pytest

import surroundings  # noqa: F401

pytest.register_assert_rewrite("story", "story_faults")
