"""`meridian test`, `meridian hunt` and the packages in clients/, as the developers of an application
use them."""

import surroundings  # noqa: F401

# The projects that the hunts run on have test files of their own.
collect_ignore = ["suites"]
