"""The values that the Python and the Node.js plugin must classify alike.

A case is an expression that is valid in both languages, or a pair of one in Python and one in
JavaScript. `instance` makes an object of a class with the given attributes.
"""

ERROR_TEXT = "Throttled"

CASES: dict[str, list[str | tuple[str, str]]] = {
    "nothing": ["null", ("None", "undefined")],
    "false": ["false"],
    "plain": [
        "true",
        "0",
        "200",
        "499",
        "512",
        "503.5",
        "{}",
        "[]",
        '["failed"]',
        "[503]",
        "[500, 501]",
        '["a", 503, "b", 1]',
        '[null, ""]',
        ("()", "[]"),
        ("{}", "new Map()"),
        ("{503}", "new Set([503])"),
        ('b"x"', 'Buffer.from("x")'),
        '[[[[["Throttled"]]]]]',
    ],
    "other": [
        '""',
        '"no test failed"',
        '{"ok": true}',
        '{"enabled": false}',
        '{"status": 404}',
        '{"status": "active"}',
        '{"name": "error"}',
        '{"terror": 1}',
        # An empty report, or a setting.
        '{"errors": [], "failed": 0, "error": null, "failures": {}, "skipped": false}',
        ('{"error": b""}', "{error: Buffer.alloc(0)}"),
        ('{"error": print}', "{error: console.log}"),
        '{"max_errors": 3, "onError": "retry"}',
        # A number that is no status.
        '{"size": 500}',
        '{"area_code": 503}',
        '{"postalCode": 501}',
        '{"barcode": 429}',
        ('{"size": (500, 300)}', "{size: [500, 300]}"),
        "instance({})",
        'instance({"_client": {"errors": [1]}, "request": {"errors": [1]}})',
    ],
    "failure": [
        # The error, or its text.
        ("OSError()", "new Error()"),
        ('[{"a": [OSError()]}]', "[{a: [new Error()]}]"),
        '"cannot seal: Throttled"',
        '[[[["Throttled"]]]]',
        ('{"body": b"Throttled"}', '{body: Buffer.from("Throttled")}'),
        # A status.
        "429",
        "500",
        "511",
        "503.0",
        '"failed"',
        '{"status": "FAILED"}',
        '{"status": "exception"}',
        '{"job_status": "skipped"}',
        ('{"status": Enum("Status", {"A": "failed"}, type=str).A}', '{status: "failed"}'),
        '{"code": 503}',
        '{"statusCode": 429}',
        '{"statuscode": 429}',
        '{"HTTPStatusCode": 500}',
        '{"http_code": 503}',
        '{"last-response-code": 503}',
        # A tuple, for which JavaScript has arrays.
        ('("busy", 503)', '["busy", 503]'),
        ('(503, {}, "busy")', '[503, {}, "busy"]'),
        ('(None, "no")', '[null, "no"]'),
        ('(False, "no")', '[false, "no"]'),
        # The name of a member.
        '{"failedKeys": ["a"]}',
        '{"error_code": 7}',
        ('{"skipped": 1}', 'new Map([["skipped", 1]])'),
        '{"request": {"errors": [1]}}',
        '{"isSuccessful": false}',
        'instance({"_ok": false})',
    ],
}
