"""docs/operations.md: every operation in one table, with every departure from AWS
named. Written from AWS's model and from the tables that the tests hold Meridian to."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

import key_states
from api import declared_errors
from departures import MODEL, UNPRODUCED, UNSERVED
from operations import OPERATIONS

FILE = Path(__file__).resolve().parents[2] / "docs" / "operations.md"
UPDATE = "UPDATE=1 pytest tests/sdk/test_parity.py"

NO_STATE_REFUSES = "AWS's key state table has no state that causes this error"

HEAD = f"""# Supported operations

<!-- Generated from the tables in tests/sdk by `{UPDATE}`. -->

Meridian serves these AWS KMS operations over both the AWS JSON protocol and gRPC. Tests compare
their names, parameters, limits and errors with AWS's published API model, and call each operation
in each key state. The [differences from AWS](#differences-from-aws) follow the table.
[Fidelity to AWS KMS](fidelity.md) covers other differences and undocumented cases.

| Column | Meaning |
|---|---|
| Fails in key states | The key states in which the operation fails. \
PendingDeletion includes PendingReplicaDeletion. |
| Multi-Region keys | Which of the related keys the operation accepts or affects. |
| Permissions | What the caller must be allowed to do. |
| Cross-account | Whether the operation accepts a key of another account. |

You can inject any error that AWS declares with `meridian chaos refuse`.

## Operations
"""


def unproduced(operation: str) -> dict[str, str]:
    """The declared errors of an operation that no test produces, with the reasons."""
    found = {}
    for error in sorted(declared_errors()[operation]):
        reason = UNPRODUCED.get((operation, error)) or UNPRODUCED.get(("*", error))
        if error == "KMSInvalidStateException" and not invalid_states(operation):
            reason = NO_STATE_REFUSES
        if reason is not None:
            found[error] = reason
    return found


def refusing_states(operation: str) -> list[str]:
    """The key states in which an operation is refused."""
    if operation in key_states.STATELESS:
        return []
    cells = zip(key_states.STATES, key_states.TABLE[operation].split(), strict=True)
    actual = {
        state: key_states.DEPARTURES.get((operation, state), (word,))[0] for state, word in cells
    }
    return [state for state, word in actual.items() if word not in ("ok", "-")]


def invalid_states(operation: str) -> list[str]:
    """The key states which an operation calls invalid."""
    if operation in key_states.STATELESS:
        return []
    words = zip(key_states.STATES, key_states.TABLE[operation].split(), strict=True)
    error = "KMSInvalidStateException"
    return [it for it, word in words if key_states.REFUSALS.get(word, ("",))[0] == error]


def text() -> str:
    """The whole page."""
    return "\n".join([HEAD, *_table(), "", *_departures()]) + "\n"


def _table() -> Iterator[str]:
    yield from _header(
        "Operation",
        "Fails in key states",
        "Multi-Region keys",
        "Permissions",
        "Cross-account",
    )
    for name in sorted(OPERATIONS.keys() - UNSERVED.keys()):
        related, permission, cross_account = OPERATIONS[name]
        yield _row(name, _refused(name), related, permission, "yes" if cross_account else "no")


def _refused(operation: str) -> str:
    if operation in key_states.STATELESS:
        return "—"
    refused = refusing_states(operation)
    if len(refused) == len(key_states.STATES) - 1:
        [allowed] = set(key_states.STATES) - set(refused)
        return f"all except {allowed}"
    return ", ".join(refused) or "none"


def _departures() -> Iterator[str]:
    yield "## Differences from AWS"
    if UNSERVED:
        yield from _section(
            "Unsupported operations",
            "These fail with UnknownOperationException, or UNIMPLEMENTED over gRPC.",
        )
        yield from _header("Operation", "Reason")
        yield from _grouped((operation, reason) for operation, reason in UNSERVED.items())

    yield from _section("API model", "Meridian's schema differs from AWS's published model here.")
    yield from _header("Difference", "Reason")
    yield from (_row(f"`{difference}`", f"{reason}.") for difference, reason in MODEL.items())

    yield from _section(
        "Key states",
        "These results differ from the key state table in the AWS KMS Developer Guide.",
    )
    yield from _header("Operation", "Key state", "Result", "Reason")
    yield from _grouped(
        (operation, state, _result(word), reason)
        for (operation, state), (word, reason) in key_states.DEPARTURES.items()
    )
    for state, reason in key_states.UNREACHABLE.items():
        yield ""
        yield f"The {state} state is tested only with symmetric encryption keys. {reason}."


def _result(word: str) -> str:
    """What a word of the key state table means for a caller."""
    return {"ok": "Succeeds", "-": "Cannot occur"}.get(word) or key_states.REFUSALS[word][0]


def _section(title: str, introduction: str) -> list[str]:
    return ["", f"### {title}", "", introduction, ""]


def _header(*titles: str) -> list[str]:
    return [_row(*titles), "|---" * len(titles) + "|"]


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _grouped(rows: Iterable[tuple[str, ...]]) -> Iterator[str]:
    """Rows from operation to reason. Those that differ only in the operation are merged."""
    operations: dict[tuple[str, ...], list[str]] = {}
    for row in rows:
        operations.setdefault(row[1:], []).append(row[0])
    for (*cells, reason), names in operations.items():
        yield _row(", ".join(sorted(names)), *cells, f"{reason}.")
