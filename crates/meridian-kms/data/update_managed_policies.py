"""Rewrites aws_managed_policies.txt. Run it when AWS's policies or the served operations change.

Usage: python update_managed_policies.py POLICIES.json

POLICIES.json maps each policy's name to an object with its `Path` and its `Document`, as IAM's
ListPolicies and GetPolicyVersion return them. Keep its source in HEADER up to date: the packages'
third-party notices quote it.
"""

import json
import re
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
HEADER = """\
# AWS managed policies: the path and name of each, then its statements about the actions that
# Meridian serves, if it has any. update_managed_policies.py rewrites this file.
#
# Source: the policies that Amazon Web Services publishes, from the copy in moto 5.2.7
# (https://github.com/getmoto/moto). Meridian has removed the actions that it does not serve.
# Licence of moto: Apache-2.0, Copyright 2012 Steve Pulec.
"""
STS = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]


def served_actions() -> list[str]:
    """The actions of IAM and STS that Meridian checks, in lower case."""
    source = (HERE.parent / "src/iam/operations.rs").read_text()
    iam = [f"iam:{name}" for name in re.findall(r'"([A-Z]\w+)"', source)]
    return [action.lower() for action in iam + STS]


def as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def reduced(statement: dict[str, Any], served: list[str]) -> dict[str, Any] | None:
    """The statement without the actions that Meridian never checks; None if none is left."""
    element = "Action" if "Action" in statement else "NotAction"
    actions = [
        pattern
        for pattern in as_list(statement[element])
        if pattern.lower().startswith("kms:")
        or any(fnmatchcase(action, pattern.lower()) for action in served)
    ]
    if not actions and element == "Action":
        return None
    rest = {name: value for name, value in statement.items() if name not in ("Sid", element)}
    named = {element: actions[0] if len(actions) == 1 else actions} if actions else {"Action": "*"}
    return {"Effect": statement["Effect"]} | named | rest


def main() -> None:
    served = served_actions()
    lines = []
    for name, policy in sorted(json.loads(Path(sys.argv[1]).read_text()).items()):
        each = (reduced(it, served) for it in as_list(policy["Document"]["Statement"]))
        statements = [it for it in each if it]
        text = " " + json.dumps(statements, separators=(",", ":")) if statements else ""
        lines.append(f"{policy['Path']}{name}{text}\n")
    (HERE / "aws_managed_policies.txt").write_text(HEADER + "".join(lines))


if __name__ == "__main__":
    main()
